/** Leases by a virtual clock: two arbiters over one store, and holders that lose their link. */
import { setImmediate } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  type AcquireRequest,
  acquire,
  HeldLeases,
  LeaseArbiter,
  type LeaseArbitration,
} from '../../../src/protocols/leases/index.ts';
import {
  type Attempt,
  nameOf,
  type Transactions,
} from '../../../src/protocols/transaction/index.ts';
import { codeOf, ThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';

const ttlMs = 1_000;

function acquisition(id: string, waitMs = 0): AcquireRequest {
  return { kind: 'acquire', name: 'job', id, holder: id, ttlMs, waitMs };
}

/** Runs one transaction after the other over a map. */
class SerialStore implements Transactions {
  readonly entries = new Map<string, { value: Buffer; version: number }>();
  version = 0;
  #last: Promise<unknown> = Promise.resolve();

  run: Transactions['run'] = ({ run, commit }) => {
    const operations: Attempt['operations'] = [];
    const attempt: Partial<Attempt> = {
      operations,
      get: async (key) => this.entries.get(nameOf(key))?.value,
      versionOf: async (key) => this.entries.get(nameOf(key))?.version ?? 0,
      write: (more) => operations.push(...more),
      commit: async (all) => {
        for (const one of all) {
          if (one.type === 'del') this.entries.delete(nameOf(one.key));
          else this.entries.set(nameOf(one.key), this.#entryOf(one.value));
        }
      },
    };
    const ran = this.#last.then(async () => {
      const result = await run(attempt as Attempt);
      await commit(attempt as Attempt);
      return result;
    });
    this.#last = Promise.allSettled([ran]);
    return ran;
  };

  close(): void {}

  #entryOf(value: Uint8Array) {
    return { value: Buffer.from(value), version: ++this.version };
  }
}

class World {
  readonly clock = new ManualClock();
  readonly timers = memoryTimers(this.clock);
  readonly store = new SerialStore();
  arbiter = this.#elected(0);

  /** The next leader's clocks are both off by `offsetMs`. */
  changeLeader(offsetMs: number): void {
    this.arbiter.close();
    this.arbiter = this.#elected(offsetMs);
  }

  async pass(ms: number): Promise<void> {
    await setImmediate();
    for (let left = ms; left > 0; left -= 10) {
      this.clock.advance(10);
      await setImmediate();
    }
  }

  #elected(offsetMs: number): LeaseArbiter {
    const clock = {
      monotonicMs: () => this.clock.monotonicMs() + offsetMs,
      wallMs: () => this.clock.wallMs() + offsetMs,
    };
    const term = { version: this.store.version, sinceMs: clock.monotonicMs() };
    const termOf = async () => term;
    const { store: transactions, timers } = this;
    const floorRecordOf = async () => undefined;
    return new LeaseArbiter({ transactions, clock, timers, termOf, floorRecordOf });
  }
}

for (const offsetMs of [-3_600_000, 3_600_000]) {
  test(`a holder that is cut off aborts first, with a leader off by ${offsetMs} ms`, async () => {
    const world = new World();
    let isCut = false;
    const arbitration: LeaseArbitration = {
      ask: (request) => (isCut ? new Promise(() => null) : world.arbiter.ask(request)),
      statusOf: (name) => world.arbiter.statusOf(name),
    };
    const { clock, timers } = world;
    const held = new HeldLeases({ arbitration, clock, timers, keepAlive: () => () => null });
    const { signal, token } = await held.take(acquisition('first'), new AbortController());
    await world.pass(3 * ttlMs);
    assert.not(signal.aborted);
    isCut = true;
    world.changeLeader(offsetMs);
    await world.pass(ttlMs - 10);
    assert.ok(signal.aborted);
    assert.equal(await world.arbiter.ask(acquisition('early')), { kind: 'out', holder: 'first' });
    await world.pass(10);
    const next = await world.arbiter.ask(acquisition('next'));
    assert.ok(next.kind === 'held' && next.token > token);
  });
}

test('the queue survives a change of leader, and a silent waiter loses its place', async () => {
  const world = new World();
  await world.arbiter.ask(acquisition('holder'));
  const waits = ['silent', 'second'].map((id) => world.arbiter.ask(acquisition(id, 9_000)));
  await world.pass(0);
  world.changeLeader(0);
  await Promise.allSettled(waits);
  const granted: string[] = [];
  const wait = async (id: string): Promise<void> => {
    while ((await world.arbiter.ask(acquisition(id, 9_000))).kind === 'queued');
    granted.push(id);
  };
  const all = Promise.all([wait('third'), wait('second')]);
  await world.pass(limits.leasePlaceMs);
  assert.equal(granted, []);
  await world.pass(limits.leaseRequestMs + 3 * ttlMs);
  await all;
  assert.equal(granted, ['second', 'third']);
  assert.is(world.store.entries.size, 0, 'expired leases leave no keys');
});

test('a waiter whose grant expired on its way waits for the next holder', async () => {
  const world = new World();
  const granted: number[] = [];
  const ask: LeaseArbitration['ask'] = async (request) => {
    const answer = await world.arbiter.ask(request);
    if (granted.length > 0) return answer;
    world.clock.advance(ttlMs);
    const next = await world.arbiter.ask(acquisition('next'));
    granted.push(next.kind === 'held' ? next.token : Number.NaN);
    return answer;
  };
  const deps = {
    arbitration: { ask, statusOf: async () => null },
    clock: world.clock,
    timers: world.timers,
  };
  const grant = acquire(deps, acquisition('stopped', 9_000), new AbortController().signal);
  await world.pass(2 * ttlMs);
  assert.ok((await grant).token > Math.max(...granted));
});

test('a waiter gives up, and frees the lease, if every grant arrives too late', async () => {
  const { arbiter, clock, timers } = new World();
  const ask: LeaseArbitration['ask'] = (request) =>
    arbiter.ask(request).finally(() => request.kind === 'acquire' && clock.advance(ttlMs - 1));
  const deps = { arbitration: { ask, statusOf: async () => null }, clock, timers };
  const grant = acquire(deps, acquisition('far'), new AbortController().signal);
  assert.is(await grant.catch(codeOf), 'THEMIS_FENCED');
  assert.is((await arbiter.ask(acquisition('next'))).kind, 'held');
});

test('a slow step of the arbiter ends no wait before its time', async () => {
  const world = new World();
  const { arbiter, clock, timers } = world;
  await arbiter.ask({ ...acquisition('holder'), ttlMs: 60_000 });
  const request = acquisition('waiter', 4 * limits.leaseRequestMs);
  const wait = acquire(
    { arbitration: arbiter, clock, timers },
    request,
    new AbortController().signal,
  );
  const ended = wait.catch((error) => [codeOf(error), clock.monotonicMs() >= endMs]);
  const endMs = clock.monotonicMs() + request.waitMs;
  clock.advance(3 * limits.leaseRequestMs);
  await world.pass(2 * limits.leaseRequestMs);
  assert.equal(await ended, ['THEMIS_LEASE_HELD', true]);
});

test('a full queue refuses one more waiter', async () => {
  const world = new World();
  await world.arbiter.ask(acquisition('holder'));
  const waits = Array.from({ length: limits.leaseWaitersMax + 1 }, (_, at) => {
    return world.arbiter.ask(acquisition(`${at}`, 9_000)).catch(codeOf);
  });
  assert.equal(await waits.at(-1), { kind: 'crowded' });
  world.arbiter.close();
});

test('a grant whose answer an outage took is given back when that ends', async () => {
  const world = new World();
  let isDown = true;
  const ask: LeaseArbitration['ask'] = async (request) => {
    if (!isDown) return world.arbiter.ask(request);
    if (request.kind === 'acquire') await world.arbiter.ask(request);
    throw new ThemisError('THEMIS_UNAVAILABLE', 'No leader answers.');
  };
  const { clock, timers } = world;
  const deps = { arbitration: { ask, statusOf: async () => null }, clock, timers };
  const grant = acquire(deps, acquisition('failed'), new AbortController().signal);
  assert.is(await grant.catch(codeOf), 'THEMIS_UNAVAILABLE');
  await world.pass(ttlMs / 4);
  isDown = false;
  await world.pass(ttlMs / 4);
  assert.is((await world.arbiter.ask(acquisition('next'))).kind, 'held');
});

test.run();
