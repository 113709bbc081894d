/** Pools of connections that open, hang, end and idle, in virtual time. */
import fc from 'fast-check';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, ThemisError } from '../../src/base/index.js';
import { limits } from '../../src/config/index.js';
import type { TimerHandle, Timers } from '../../src/io/index.js';
import {
  ConnectionPool,
  Deadline,
  definePoolMetrics,
  type Lease,
  type PoolableConnection,
} from '../../src/resilience/index.js';
import { MetricsArena } from '../../src/telemetry/index.js';
import { VirtualTime } from './virtual-time.js';

class FakeConnection implements PoolableConnection {
  readonly #timers: Timers;
  #late: TimerHandle | null = null;
  isHanging = false;
  isClosed = false;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  check(timeoutMs: number): Promise<void> {
    if (!this.isHanging) return Promise.resolve();
    return new Promise((_, reject) => {
      const error = new ThemisError('THEMIS_DEADLINE_EXCEEDED', 'late');
      this.#late = this.#timers.after(timeoutMs, () => reject(error));
    });
  }

  close(): void {
    this.isClosed = true;
    this.#late?.cancel();
  }
}

class World {
  readonly time = new VirtualTime();
  readonly arena = new MetricsArena();
  readonly opened: FakeConnection[] = [];
  readonly pool = new ConnectionPool<FakeConnection>({
    clock: this.time.clock,
    timers: this.time.timers,
    metrics: definePoolMetrics(this.arena),
    open: () => {
      const connection = new FakeConnection(this.time.timers);
      this.opened.push(connection);
      return connection;
    },
  });

  lease(peer: string, timeoutMs = 60_000): Promise<Lease<FakeConnection>> {
    return this.pool.lease(peer, Deadline.after(this.time.clock, timeoutMs));
  }

  async leases(peer: string, count: number): Promise<Lease<FakeConnection>[]> {
    return Promise.all(Array.from({ length: count }, () => this.lease(peer)));
  }

  get alive(): number {
    return this.opened.filter(({ isClosed }) => !isClosed).length;
  }

  /** Idle and busy connections, by the metrics. */
  get counted(): readonly number[] {
    return this.arena.read('themis_rpc_connections').series.map(({ value }) => value);
  }
}

async function codeFrom(time: VirtualTime, work: Promise<unknown>): Promise<string | undefined> {
  return time.until(
    work.then(
      () => 'no error',
      (error: unknown) => codeOf(error),
    ),
  );
}

test('calls share a connection until it is full', async () => {
  const world = new World();
  const leases = await world.leases('a', limits.connectionCallsMax);
  assert.is(world.alive, 1);
  leases.push(await world.lease('a'), await world.lease('b'));
  assert.is(world.alive, 3);
  assert.equal(world.counted, [0, 3]);
  for (const { release } of leases) release();
  assert.equal(world.counted, [3, 0]);
});

test('an idle connection gives way to another peer, a busy one does not', async () => {
  const world = new World();
  const leases: Lease<FakeConnection>[] = [];
  for (let i = 0; i < limits.connectionsMax; i++) leases.push(await world.lease(`peer-${i}`));
  assert.is(await codeFrom(world.time, world.lease('late', 100)), 'THEMIS_DEADLINE_EXCEEDED');
  const waiting = world.lease('late');
  leases[7]?.release();
  await waiting;
  assert.ok(leases[7]?.connection.isClosed);
  assert.is(world.alive, limits.connectionsMax);
});

test('all calls that wait for a peer share the connection that one of them gets', async () => {
  const world = new World();
  const leases: Lease<FakeConnection>[] = [];
  for (let i = 0; i < limits.connectionsMax; i++) leases.push(await world.lease(`peer-${i}`));
  const released = world.leases('late', 20);
  leases[0]?.release();
  await world.time.until(released);
  const ended = world.leases('later', limits.connectionCallsMax + 1);
  leases[1]?.release();
  leases[2]?.release();
  await world.time.until(ended);
  assert.is(world.alive, limits.connectionsMax);
});

test('more calls than may wait are refused', async () => {
  const world = new World();
  for (let i = 0; i < limits.connectionsMax; i++) await world.lease(`peer-${i}`);
  const waiting = Array.from({ length: limits.leasesWaitingMax }, () => world.lease('late', 9));
  assert.is(await codeFrom(world.time, world.lease('late')), 'THEMIS_OVERLOADED');
  const codes = await Promise.all(waiting.map((one) => codeFrom(world.time, one)));
  assert.ok(codes.every((code) => code === 'THEMIS_DEADLINE_EXCEEDED'));
});

test('a connection that hangs is closed: by the rounds, or at once after a late call', async () => {
  const world = new World();
  const [quiet, suspect] = [await world.lease('a'), await world.lease('b')];
  quiet.connection.isHanging = true;
  suspect.connection.isHanging = true;
  suspect.release(true);
  await world.time.pass(limits.connectionCheckMs);
  assert.equal([quiet.connection.isClosed, suspect.connection.isClosed], [false, true]);
  await world.time.pass(limits.connectionCheckEveryMs);
  assert.ok(quiet.connection.isClosed);
  assert.is(world.arena.read('themis_rpc_connections_hung_total').series[0]?.value, 2);
  assert.not((await world.lease('a')).connection.isClosed);
});

test('an idle connection is closed', async () => {
  const world = new World();
  (await world.lease('a')).release();
  await world.time.pass(limits.connectionIdleMs - 1);
  assert.is(world.alive, 1);
  await world.time.pass(limits.connectionCheckEveryMs);
  assert.is(world.alive, 0);
});

test('draining waits for the calls under way, until its deadline', async () => {
  const world = new World();
  const [idle, slow, stuck] = [
    await world.lease('a'),
    await world.lease('b'),
    await world.lease('c'),
  ];
  idle.release();
  const drained = world.pool.drain(Deadline.after(world.time.clock, 1_000));
  assert.equal(
    [idle, slow, stuck].map(({ connection }) => connection.isClosed),
    [true, false, false],
  );
  assert.is(await codeFrom(world.time, world.lease('a')), 'THEMIS_CLOSED');
  await world.time.pass(500);
  slow.release();
  assert.ok(slow.connection.isClosed);
  await world.time.until(drained);
  assert.is(world.time.clock.monotonicMs(), 1_000);
  assert.is(world.alive, 0);
});

test('whatever calls do, connections are bounded, and all places are given back', async () => {
  interface Step {
    readonly peer: number;
    readonly calls: number;
    readonly passMs: number;
    readonly holdMs: number;
    readonly isSuspect: boolean;
    readonly isHanging: boolean;
  }
  const step: fc.Arbitrary<Step> = fc.record({
    peer: fc.integer({ min: 0, max: 150 }),
    calls: fc.integer({ min: 1, max: 3 }),
    passMs: fc.nat(40_000),
    holdMs: fc.nat(100_000),
    isSuspect: fc.boolean(),
    isHanging: fc.boolean(),
  });
  const run = async (steps: readonly Step[]): Promise<void> => {
    const world = new World();
    const { time } = world;
    const done = [];
    for (const { peer, calls, passMs, holdMs, isSuspect, isHanging } of steps) {
      for (let i = 0; i < calls; i++) {
        const call = async (): Promise<void> => {
          const { connection, release } = await world.lease(`peer-${peer}`);
          connection.isHanging = isHanging;
          await time.after(holdMs);
          release(isSuspect);
        };
        done.push(call());
      }
      await time.pass(passMs);
      assert.ok(world.alive <= limits.connectionsMax);
    }
    await time.until(Promise.all(done));
    assert.is(world.counted[1], 0);
    await time.until(world.pool.drain(Deadline.after(time.clock, 1)));
    await time.pass(0);
    assert.is(world.alive, 0);
    assert.is(time.clock.nextAlarmMs(), null);
  };
  await fc.assert(fc.asyncProperty(fc.array(step, { maxLength: 60 }), run), { numRuns: 30 });
});

test.run();
