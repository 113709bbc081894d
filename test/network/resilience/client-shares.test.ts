/** The rules by which a node divides its resources and its event loop. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  type ClientShare,
  ClientShares,
  type ShareHolding,
} from '../../../src/network/resilience/index.ts';
import {
  type ResourceName,
  type SharedResource,
  sharedResources,
} from '../../../src/network/resilience/shared-resources.ts';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { SliceTurns } from '../../../src/runtime/io/index.ts';
import { VirtualTime } from './virtual-time.ts';

function takeAll(share: ClientShare, name: ResourceName, amount: number): ShareHolding[] {
  for (const held: ShareHolding[] = []; ;) {
    try {
      held.push(share.take(name, amount));
    } catch (error) {
      assert.is(codeOf(error), sharedResources[name].code);
      assert.not.match(String(error), 'client first');
      return held;
    }
  }
}

test('with the real bounds, a lone client gets the limit, and two more get a part', async () => {
  for (const name of Object.keys(sharedResources) as ResourceName[]) {
    const { limit, reserve, waitingMax }: SharedResource = sharedResources[name];
    if (name === 'load') continue;
    const time = new VirtualTime();
    const shares = new ClientShares(time);
    const amount = Math.ceil(reserve / 64);
    const [first = [], ...others] = ['first', 'second', 'third'].map((client) => {
      return takeAll(shares.of(`client ${client}`), name, amount);
    });
    assert.is(first.length, Math.floor(limit / amount), name);
    assert.ok(
      others.every(({ length }) => length > 0),
      name,
    );
    assert.ok([first, ...others].flat().length * amount <= limit + reserve, name);
    assert.match(shares.shortages().join(), 'client first holds most');
    if (waitingMax !== undefined) {
      time.clock.advance(limits.shortageFindingMs);
      void Promise.resolve(shares.of('client first').wait(name, amount)).then((late) =>
        late.release(),
      );
      time.clock.advance(limits.waitFindingMs - 1);
      assert.equal(shares.shortages(), [], 'a short wait is no finding');
      time.clock.advance(1);
      assert.match(shares.shortages().join(), 'client first holds most');
    }
    for (const holding of [first, ...others].flat()) holding.release();
    await Promise.resolve();
    time.clock.advance(limits.shortageFindingMs);
    assert.equal(shares.shortages(), []);
    assert.is(takeAll(shares.of('client second'), name, amount).length, first.length, name);
  }
});

test('a freed unit goes to the waiting client that holds least', async () => {
  const bounds = { writtenStreams: { limit: 3, reserve: 0 } };
  const shares = new ClientShares(new VirtualTime(), bounds);
  const began: string[] = [];
  const ends: (() => void)[] = [];
  const runs = ['a1', 'a2', 'a3', 'a4', 'a5', 'b1'].map((name) =>
    shares.of(name.charAt(0)).run('writtenStreams', 1, () => {
      began.push(name);
      return new Promise<void>((end) => ends.push(end));
    }),
  );
  for (let at = 0; at < runs.length; at++) {
    await new Promise(setImmediate);
    ends[at]?.();
  }
  await Promise.all(runs);
  assert.equal(began, ['a1', 'a2', 'a3', 'b1', 'a4', 'a5']);
});

test('clients take turns with their slices, one slice in two turns of the loop', async () => {
  const { clock, timers } = new VirtualTime();
  const deferred: (() => void)[] = [];
  const turns = new SliceTurns({
    clock,
    timers: { ...timers, defer: (task) => deferred.push(task) },
  });
  let order = '';
  for (const client of 'aaabc')
    void turns
      .paceOf(client)()
      ?.then(() => (order += client));
  while (deferred.length > 0) {
    order += '.';
    for (const task of deferred.splice(0)) task();
    await Promise.resolve();
  }
  assert.is(order, '..a..b..c..a..a');

  // On a busy loop, a slice earns time in which further slices need no turn.
  const pace = turns.paceOf('a');
  void pace();
  clock.advance(limits.sliceBusyMs);
  while (deferred.length > 0) deferred.shift()?.();
  assert.is(pace(), null);
  clock.advance(limits.sliceBusyMs);
  assert.is.not(pace(), null);
});

interface RestCase {
  /** Writes of one connection that begin together. They take 20 ms. */
  readonly writes?: number;
  readonly bytes?: number;
  readonly workedMs?: number;
  /** A call that arrives meanwhile. */
  readonly beside?: readonly [connection: 'own' | 'other', bytes: number] | null;
  readonly answeredMs: number;
}

const longBytes = limits.sliceBytes + 1;
const restCases: Record<string, RestCase> = {
  'beside a short call': { answeredMs: 10 * limits.longWriteStretch },
  'with others in flight': { writes: 3, answeredMs: 10 * limits.longWriteStretch },
  'at most for the limit': { workedMs: 1e6, answeredMs: 20 + limits.longWriteRestMsMax },
  'not if it mostly waited': { workedMs: 1, answeredMs: 20 },
  'not if it is short': { bytes: limits.sliceBytes, answeredMs: 20 },
  'not alone': { beside: null, answeredMs: 20 },
  'not for its own calls': { beside: ['own', 10], answeredMs: 20 },
  'not beside a long call': { beside: ['other', longBytes], answeredMs: 20 },
};

for (const [name, { answeredMs, ...given }] of Object.entries(restCases)) {
  test(`a long write rests: ${name}`, async () => {
    const { writes = 1, bytes = longBytes, workedMs = 10, beside = ['other', 10] } = given;
    const time = new VirtualTime();
    const shares = new ClientShares(time);
    const connections = { own: shares.of('a'), other: shares.of('b') };
    const beganMs = time.clock.monotonicMs();
    const answers = Array.from({ length: writes }, async () => {
      await connections.own.write(bytes, () => time.after(20));
      return time.clock.monotonicMs() - beganMs;
    });
    if (beside !== null) connections[beside[0]].called(beside[1]);
    time.workedMs += workedMs;
    assert.equal(await time.until(Promise.all(answers)), Array(writes).fill(answeredMs));
  });
}

test('reads that wait for something else give their memory to those behind them', async () => {
  const time = new VirtualTime();
  const answers = { limit: 2 * limits.answerGuessBytes, reserve: 0 };
  const share = new ClientShares(time, { answers }).of('client');
  let begun = 0;
  const read = () => {
    begun++;
    return new Promise<never>(() => undefined);
  };
  for (let at = 0; at < 3; at++)
    void share.answers?.run({ read, bytesOf: () => 0, made: () => {} });
  await time.pass(limits.rpcStalledMs / 4);
  assert.is(begun, 2);
  await time.pass(limits.rpcStalledMs);
  assert.is(begun, 3);
});

test.run();
