/**
 * Coordinators and peers are other processes, so a participant must take any sequence of calls:
 * repeated, late, out of order, with reused names and duplicate keys.
 */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { VotingMessage } from '../../../src/protocols/transaction/common/voting-messages.ts';
import {
  type CommandOperation,
  defineTransactionMetrics,
  isRecordName,
  KeyLocks,
  keyOf,
  nameOf,
  Participant,
  type TransactionPeer,
  type WriteCheck,
} from '../../../src/protocols/transaction/index.ts';
import { failedAssertions } from '../../../src/runtime/base/assert.ts';
import { codeOf, isThemisError, ThemisError } from '../../../src/runtime/base/index.ts';
import { setImmediate } from '../../../src/runtime/io/index.ts';
import { MetricsArena } from '../../../src/runtime/telemetry/index.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';
import * as fc from '../../fixtures/properties.ts';

interface LogWrite {
  readonly operations: readonly CommandOperation[];
  readonly check: () => void;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

const meter = defineTransactionMetrics(new MetricsArena());
const unchecked = { check: () => undefined };
const notLeader = () => new ThemisError('THEMIS_NOT_LEADER', 'Another replica leads.');
const tick = () => new Promise<void>((resolve) => setImmediate(resolve));

/** A participant over a log that commits, and has room, when the test says so. */
class PlayedLeader {
  readonly state = new Map<string, Buffer>();
  readonly clock = new ManualClock();
  readonly participant = new Participant({
    locks: new KeyLocks(),
    write: (operations, check) => this.#write(operations, check),
    hasRoom: () => this.#hasRoom,
    nextIndex: () => this.#index + 1,
    confirm: () => this.#write([], unchecked),
    timers: memoryTimers(this.clock),
    meter,
    nowMs: () => this.clock.monotonicMs(),
  });
  /** The other shards' answer about each transaction. `none` is an answer without entries. */
  peersSay: boolean | 'none' | 'unreachable' = 'unreachable';
  readonly #waiting: LogWrite[] = [];
  readonly #proposed: LogWrite[] = [];
  #hasRoom = true;
  #index = 0;

  constructor() {
    this.#lead();
  }

  setRoom(hasRoom: boolean): void {
    this.#hasRoom = hasRoom;
    if (hasRoom) for (const write of this.#waiting.splice(0)) this.#propose(write);
  }

  async commit(): Promise<void> {
    await tick();
    for (const { operations, resolve } of this.#proposed.splice(0)) {
      for (const operation of operations) {
        if (operation.type === 'del') this.state.delete(nameOf(operation.key));
        else this.state.set(nameOf(operation.key), Buffer.from(operation.value));
      }
      resolve();
    }
    await tick();
  }

  /** The uncommitted writes are lost. */
  async failOver(): Promise<void> {
    await tick();
    const lost = [...this.#proposed.splice(0), ...this.#waiting.splice(0)];
    for (const { reject } of lost) reject(notLeader());
    this.participant.stop();
    await tick();
    this.#lead();
    await tick();
  }

  #lead(): void {
    for (const [name, value] of [...this.state].sort(([a], [b]) => (a < b ? -1 : 1))) {
      if (isRecordName(name)) this.participant.restore(keyOf(name), value);
    }
    this.participant.start((shard) => (shard === 0 ? this.participant : this.#peer));
  }

  get #peer(): TransactionPeer {
    const says = this.peersSay;
    if (says === 'unreachable') throw new ThemisError('THEMIS_UNAVAILABLE', 'No leader.');
    const answer = async (all: readonly string[]) => (says === 'none' ? [] : all.map(() => says));
    return {
      areCommitted: answer,
      areStaged: answer,
      finishAll: async () => undefined,
      ask: async () => ({ kind: says === 'none' ? 'done' : says ? 'written' : 'absent' }),
    };
  }

  #write(operations: readonly CommandOperation[], { check }: WriteCheck): Promise<void> {
    return new Promise((resolve, reject) => {
      const write = { operations, check, resolve, reject };
      if (this.#hasRoom) this.#propose(write);
      else this.#waiting.push(write);
    });
  }

  #propose(write: LogWrite): void {
    try {
      write.check();
      this.#index++;
      this.#proposed.push(write);
    } catch (error) {
      write.reject(error);
    }
  }
}

function partOf(writes: readonly string[], read: readonly string[] = [], hasRange = false) {
  const spans = hasRange ? [{ low: '', high: 'a' }] : [];
  const operations = writes.map((name) => {
    return { type: 'put', key: keyOf(name), value: Buffer.from('v') } as const;
  });
  return { keys: { writes, reads: { keys: read, spans } }, operations };
}

const name = fc.constantFrom('s', 't');
const names = fc.array(name, { maxLength: 3 });
const keys = fc.array(fc.constantFrom('a', 'b', 'c', '!{o}!a', '!{o}!b'), { maxLength: 2 });
const part = fc.tuple(keys, keys, fc.boolean());
/** Shard 0 is the participant itself. */
const shard = fc.nat(2);
const shards = fc.array(shard, { maxLength: 3 });
const peerAnswer = fc.constantFrom<PlayedLeader['peersSay']>(true, false, 'none', 'unreachable');
const verdict = fc.constantFrom('commit', 'abort');
const number = fc.constantFrom(0, 1, 2, 3, Number.MAX_SAFE_INTEGER);
const message: fc.Arbitrary<VotingMessage> = fc.oneof(
  fc.record({ kind: fc.constant('prepare'), position: fc.record({ rank: shard, shards }) }),
  fc.record({ kind: fc.constant('elect'), number }),
  fc.record({ kind: fc.constant('attempt'), number, verdict }),
  fc.record({ kind: fc.constant('finish'), verdict }),
  fc.record({ kind: fc.constant('forget') }),
);

type Step = (leader: PlayedLeader) => unknown;

/** A step that prints as its name and arguments in a counterexample. */
function step<A extends unknown[]>(
  label: string,
  given: { [K in keyof A]: fc.Arbitrary<A[K]> },
  run: (leader: PlayedLeader, ...values: A) => unknown,
): fc.Arbitrary<Step> {
  return fc.tuple<A>(...given).map((values) => {
    const printed = { [fc.toStringMethod]: () => `${label} ${JSON.stringify(values)}` };
    return Object.assign((leader: PlayedLeader) => run(leader, ...values), printed);
  });
}

const lock = step('lock', [name, part], ({ participant }, id, own) => {
  participant.lock(id, partOf(...own));
});
const ask = step('ask', [name, message], ({ participant }, id, sent) => participant.ask(id, sent));
const call = fc.oneof(
  { arbitrary: lock, weight: 4 },
  { arbitrary: ask, weight: 6 },
  step('prepare', [name, shard, part], ({ participant }, id, home, own) => {
    return participant.prepare(id, { home, ...partOf(...own) }, unchecked.check);
  }),
  step('decide', [name, shards, fc.boolean()], ({ participant }, id, others, writes) => {
    return participant.decide(id, others, unchecked, writes);
  }),
  step('stage', [name, shard, shards], ({ participant }, id, home, others) => {
    return participant.stage(id, home, others, unchecked);
  }),
  step('finish', [name, fc.boolean()], ({ participant }, ...end) => participant.finish(...end)),
  step('finishAll', [names, fc.boolean()], ({ participant }, all, isCommitted) => {
    return participant.finishAll(all.map((transaction) => ({ transaction, isCommitted })));
  }),
  step('forget', [name], ({ participant }, id) => participant.forget(id)),
  step('areCommitted', [names], ({ participant }, all) => participant.areCommitted(all)),
  step('areStaged', [names], ({ participant }, all) => participant.areStaged(all)),
  step('resolve', [name], ({ participant }, id) => participant.resolve(id)),
  step('parts', [], ({ participant }) => participant.parts({ after: 0 })),
);
const event = fc.oneof(
  { arbitrary: step('commit', [], (leader) => leader.commit()), weight: 6 },
  step('failOver', [], (leader) => leader.failOver()),
  step('room', [fc.boolean()], (leader, hasRoom) => leader.setRoom(hasRoom)),
  step('wait', [fc.constantFrom(250, 3_000)], ({ clock }, ms) => clock.advance(ms)),
  step('peers', [peerAnswer], (leader, says) => {
    leader.peersSay = says;
  }),
);
/** The calls of one tick, and the event after them. */
const round = fc.tuple(fc.array(call, { maxLength: 3 }), event);

test('no sequence of calls trips an assertion or breaks an invariant', async () => {
  let defects: unknown[] = [];
  const noteDefect = (error: unknown) => void defects.push(error);
  const run = async (rounds: [Step[], Step][]): Promise<void> => {
    const leader = new PlayedLeader();
    defects = [];
    for (const [calls, after] of rounds) {
      for (const one of calls) {
        (async () => one(leader))().catch((error) => isThemisError(error) || noteDefect(error));
      }
      await after(leader);
      await tick();
      leader.participant.checkInvariants();
    }
    await leader.failOver();
    leader.participant.checkInvariants();
    if (defects.length > 0) throw defects[0];
  };
  failedAssertions.subscribe(noteDefect);
  try {
    const rounds = fc.array(round, { maxLength: 30, size: 'max' });
    await fc.assert(fc.property(rounds, run), { numRuns: 500 });
  } finally {
    failedAssertions.unsubscribe(noteDefect);
  }
});

/** Resolves with the call's error code, or with undefined, once its write is committed. */
async function outcomeOf(leader: PlayedLeader, call: Promise<unknown>) {
  const outcome = call.then(() => undefined, codeOf);
  await leader.commit();
  return outcome;
}

test('a commit survives a late abort and an early forget', async () => {
  const leader = new PlayedLeader();
  const { participant } = leader;
  participant.lock('t', partOf(['a']));
  await outcomeOf(leader, participant.decide('t', [1], unchecked));
  await outcomeOf(leader, participant.finish('t', false));
  participant.forget('t');
  await outcomeOf(leader, participant.finish('t', true));
  assert.is(leader.state.get('a')?.toString(), 'v');
});

test('a name is refused until its record is deleted', async () => {
  const leader = new PlayedLeader();
  const { participant } = leader;
  participant.lock('t', partOf(['a']));
  await outcomeOf(leader, participant.decide('t', [1], unchecked, true));
  participant.forget('t');
  const prepare = () => participant.prepare('t', { home: 1, ...partOf(['b']) }, unchecked.check);
  assert.is(await outcomeOf(leader, prepare()), 'THEMIS_TRANSACTION_CONFLICT');
  leader.clock.advance(250);
  await leader.commit();
  assert.is(await outcomeOf(leader, prepare()), undefined);
});

test('a leader serves although a vote has lost the record of its part', async () => {
  const leader = new PlayedLeader();
  const { participant, state } = leader;
  participant.lock('t', partOf(['a']));
  const position = { rank: 0, shards: [0, 1, 2] };
  await outcomeOf(leader, participant.ask('t', { kind: 'prepare', position }));
  const [record = ''] = state.keys();
  await outcomeOf(leader, participant.ask('t', { kind: 'elect', number: 2 }));
  state.delete(record);
  await leader.failOver();
  assert.equal([state.size, participant.open], [1, 0]);
});

test.run();
