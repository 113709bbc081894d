/**
 * Three shards and a coordinator that may be lost before and after each write of a log. A shard is
 * the state that its committed writes give; its participant is the real one.
 */

import type { WriteCheck } from '../../../../src/protocols/transaction/common/write-check.ts';
import {
  type CommandOperation,
  type CommittingShard,
  commitProtocols,
  defineTransactionMetrics,
  isInRange,
  KeyLocks,
  nameOf,
  Participant,
  type ProtocolName,
  recordKeys,
  type TransactionPeer,
} from '../../../../src/protocols/transaction/index.ts';
import { isThemisError, must, ThemisError } from '../../../../src/runtime/base/index.ts';
import { setImmediate } from '../../../../src/runtime/io/index.ts';
import { MetricsArena } from '../../../../src/runtime/telemetry/index.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';

interface Proposed {
  /** How many writes have come one after the other, with this one. */
  readonly round: number;
  readonly shard: PlayedShard;
  readonly operations: readonly CommandOperation[];
  readonly resolve: () => void;
  readonly reject: (error: ThemisError) => void;
}

export type Victim = 'coordinator' | 0 | 1 | 2;

/** Somebody is lost when so many writes were logged: before the next one, or when it is durable. */
export interface Loss {
  readonly write: number;
  readonly isLogged: boolean;
  readonly victim: Victim;
}

export interface PlayedOptions {
  readonly protocol: ProtocolName;
  readonly losses?: readonly Loss[];
  /** False: the coordinator loses its connection instead of getting the answer of home. */
  readonly isCommitAnswered?: boolean;
  /** Under percolator the part of the last shard comes so much later than the others. */
  readonly lateMs?: number;
  /** A shard that gets no other leader until `back` is called. */
  readonly away?: number;
}

const key = Buffer.from('k');
const shardCount = 3;
const quietLooks = 16;

class PlayedShard {
  readonly state = new Map<string, Buffer>();
  readonly locks = new KeyLocks();
  readonly participant: Participant;
  readonly #world: PlayedShards;
  #index = 0;
  isLeading = false;

  constructor(world: PlayedShards) {
    this.#world = world;
    this.participant = new Participant({
      locks: this.locks,
      write: (operations, check) => this.#write(operations, check),
      hasRoom: () => true,
      nextIndex: () => this.#index + 1,
      confirm: async () => {
        await world.logged(this);
        this.#checkLeading();
      },
      timers: world.timers,
      meter: world.meter,
      nowMs: () => world.clock.monotonicMs(),
    });
  }

  get value(): string | undefined {
    return this.state.get(nameOf(key))?.toString();
  }

  get records(): [key: Uint8Array, value: Buffer][] {
    return [...this.state]
      .filter(([name]) => isInRange(name, recordKeys))
      .map(([name, value]) => [Buffer.from(name, 'latin1'), value]);
  }

  apply(operations: readonly CommandOperation[]): void {
    for (const operation of operations) {
      if (operation.type === 'del') this.state.delete(nameOf(operation.key));
      else this.state.set(nameOf(operation.key), Buffer.from(operation.value));
    }
  }

  lead(): void {
    if (this.isLeading) return;
    this.isLeading = true;
    for (const [name, value] of this.records) this.participant.restore(name, value);
    this.participant.start((shard) => this.#world.peer(shard));
  }

  lose(): void {
    this.isLeading = false;
    this.participant.stop();
  }

  #checkLeading(): void {
    if (!this.isLeading) throw new ThemisError('THEMIS_NOT_LEADER', 'The shard has no leader.');
  }

  async #write(operations: readonly CommandOperation[], { check }: WriteCheck): Promise<void> {
    this.#checkLeading();
    check();
    this.#index++;
    await this.#world.propose(this, operations);
  }
}

export class PlayedShards {
  readonly clock = new ManualClock();
  readonly metrics = new MetricsArena();
  readonly meter = defineTransactionMetrics(this.metrics);
  readonly timers = memoryTimers(this.clock);
  readonly shards = Array.from({ length: shardCount }, () => new PlayedShard(this));
  readonly #options: PlayedOptions;
  #proposed: Proposed[] = [];
  #writes = 0;
  #rounds = 0;
  /** Writes that the caller of the commit has waited for, one after the other. */
  roundsUntilTold = 0;
  #isCoordinatorLost = false;
  /** Shards whose log has had a record of the transaction. */
  readonly #recorded = new Set<PlayedShard>();
  #isBack = false;

  constructor(options: PlayedOptions) {
    this.#options = options;
    for (const shard of this.shards) {
      shard.apply([{ type: 'put', key, value: Buffer.from('old') }]);
      shard.lead();
    }
  }

  /** Writes in the logs so far. */
  get writes(): number {
    return this.#writes;
  }

  peer(shard: number): TransactionPeer {
    const { participant, isLeading } = must(this.shards[shard], 'there are three');
    if (isLeading) return participant;
    throw new ThemisError('THEMIS_UNAVAILABLE', 'The shard has no leader.');
  }

  propose(shard: PlayedShard, operations: readonly CommandOperation[]): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#proposed.push({ round: this.#rounds + 1, shard, operations, resolve, reject });
    });
  }

  /** Resolves when all that the shard has proposed is logged. */
  async logged(shard: PlayedShard): Promise<void> {
    if (this.#proposed.some((proposed) => proposed.shard === shard)) await this.propose(shard, []);
  }

  /** Commits a transaction; resolves to what its caller is told, null for nothing. */
  async run(): Promise<'committed' | 'refused' | null> {
    let told: 'committed' | 'refused' | null = null;
    const parts = this.shards.map((shard, number) => this.#partOf(shard, number));
    const [home, ...others] = parts;
    const protocol = commitProtocols[this.#options.protocol];
    const commit = protocol.commit({
      name: 'played',
      home: must(home, 'there are three'),
      others,
    });
    commit.then(
      () => {
        told = 'committed';
        this.roundsUntilTold = this.#rounds;
      },
      (error: unknown) => {
        if (!isThemisError(error)) throw error;
        if (error.code !== 'THEMIS_OUTCOME_UNKNOWN') told = 'refused';
      },
    );
    await this.#settle();
    return told;
  }

  /** The shard that was away has a leader again. */
  async back(): Promise<void> {
    this.#isBack = true;
    await this.#settle();
  }

  /** Goes on until nothing is proposed for as long as a participant waits before it looks. */
  async #settle(): Promise<void> {
    for (let quiet = 0; quiet < quietLooks; quiet++) {
      await new Promise((resolve) => setImmediate(resolve));
      if (this.#proposed.length > 0) quiet = 0;
      else {
        for (const [number, shard] of this.shards.entries()) {
          if (this.#isBack || number !== this.#options.away) shard.lead();
        }
        this.clock.advance(500);
      }
      this.#log();
    }
  }

  /** Logs the write that was proposed first, unless its shard is lost before. */
  #log(): void {
    const next = this.#proposed.shift();
    if (next === undefined) return;
    this.#lose(false);
    if (next.shard.isLeading) {
      next.shard.apply(next.operations);
      const [first] = next.operations;
      const isRecord = first?.type === 'put' && nameOf(first.key) !== nameOf(key);
      if (isRecord) this.#recorded.add(next.shard);
      this.#lose(true);
    }
    this.#writes++;
    this.#rounds = Math.max(this.#rounds, next.round);
    if (next.shard.isLeading) next.resolve();
    else next.reject(outcomeUnknown());
  }

  #lose(isLogged: boolean): void {
    for (const loss of this.#options.losses ?? []) {
      if (loss.write !== this.#writes || loss.isLogged !== isLogged) continue;
      if (loss.victim === 'coordinator') this.#isCoordinatorLost = true;
      else this.#loseShard(must(this.shards[loss.victim], 'there are three'));
    }
  }

  #loseShard(shard: PlayedShard): void {
    shard.lose();
    const lost = this.#proposed.filter((proposed) => proposed.shard === shard);
    this.#proposed = this.#proposed.filter((proposed) => proposed.shard !== shard);
    for (const { reject } of lost) reject(outcomeUnknown());
  }

  /** As the router does: the next leader knows whether the record was logged. */
  async #decide(shard: PlayedShard, write: (check: WriteCheck) => Promise<void>): Promise<void> {
    try {
      await write({ check: () => undefined });
      if (this.#options.isCommitAnswered === false) {
        throw new ThemisError('THEMIS_UNAVAILABLE', 'No connection.');
      }
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_OUTCOME_UNKNOWN')) throw error;
      if (!this.#recorded.has(shard))
        throw new ThemisError('THEMIS_NOT_LEADER', 'Nothing was written.');
    }
  }

  #partOf(shard: PlayedShard, number: number): CommittingShard {
    const participant = this.#asCoordinatorSees(shard.participant);
    const keys = { writes: [nameOf(key)], reads: { keys: [], spans: [] } };
    const operations = [{ type: 'put', key, value: Buffer.from('new') }] as const;
    return {
      number,
      lock: async (name) => participant.lock(name, { keys, operations }),
      prepare: (name, home) => {
        return participant.prepare(name, { home, keys, operations }, () => undefined);
      },
      decide: (name, others) => {
        return this.#decide(shard, (check) => participant.decide(name, others, check));
      },
      stage: async (name, home, others) => {
        const { lateMs = 0 } = this.#options;
        if (lateMs > 0 && shard === this.shards.at(-1)) {
          await new Promise<void>((resolve) => this.timers.after(lateMs, resolve));
        }
        return this.#decide(shard, (check) => participant.stage(name, home, others, check));
      },
      finish: (name, isCommitted) => participant.finish(name, isCommitted),
      forget: async (name) => participant.forget(name),
      ask: async (name, message) => {
        try {
          return await participant.ask(name, message);
        } catch {
          return await this.#asCoordinatorSees(this.peer(number)).ask(name, message);
        }
      },
    };
  }

  /** A coordinator that is lost neither calls nor gets an answer. */
  #asCoordinatorSees<T extends TransactionPeer>(participant: T): T {
    const never = new Promise<never>(() => undefined);
    return new Proxy(participant, {
      get: (target, name) => {
        const method = Reflect.get(target, name) as (...args: unknown[]) => unknown;
        return (...args: unknown[]) => {
          if (this.#isCoordinatorLost) return never;
          const result = method.apply(target, args);
          if (!(result instanceof Promise)) return result;
          const answer = () => (this.#isCoordinatorLost ? never : result);
          return result.then(answer, answer);
        };
      },
    });
  }
}

function outcomeUnknown(): ThemisError {
  return new ThemisError('THEMIS_OUTCOME_UNKNOWN', 'The leader was lost before it answered.');
}
