/** Objectives on a manual clock: budgets, burn rates, restarts, clock steps, damaged files. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, isThemisError, must, ThemisError } from '../../../src/runtime/base/index.ts';
import { limits, validateOptions } from '../../../src/runtime/config/index.ts';
import {
  checkedGivenUp,
  checkedQuestion,
  GivenUpCalls,
  kinds,
  type SloReport,
  sloOf,
  usageOf,
} from '../../../src/runtime/slo/index.ts';
import { columns, Tally } from '../../../src/runtime/slo/tally.ts';
import { tiers, Windows } from '../../../src/runtime/slo/windows.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';
import { monitored, PlayedHost } from './monitored.ts';

const hour = 3_600;

function near(actual: number | null | undefined, expected: number, share = 0.01): void {
  const isNear = Math.abs((actual ?? Number.NaN) - expected) <= Math.abs(expected) * share;
  assert.ok(isNear, `${actual} is about ${expected}`);
}

function firing({ burn_rates }: SloReport): string[] {
  return burn_rates.filter((rule) => rule.firing).map(({ slo, severity }) => `${slo} ${severity}`);
}

test('an outage spends its shard’s budget; burn alerts end with their short windows', async () => {
  const slo = 'availability=0.999,probeSeconds=60';
  const { monitor, states, pass } = monitored({ slo, host: new PlayedHost() });
  await pass(6 * hour);
  assert.equal((await sloOf(monitor)).active_alerts, []);
  states.set(2, false);
  await pass(600);
  states.set(2, true);
  const report = await sloOf(monitor);
  const [first, second] = report.availability_slos;
  assert.equal([first?.availability, first?.error_budget, first?.met], [1, 1, true]);
  near(second?.error_budget, 1 - 600 / 22_200 / 0.001);
  near(report.error_budget, 1 - 300 / 22_200 / 0.001);
  near(report.burn_rates[0]?.long_rate, 300 / hour / 0.001);
  assert.match(report.active_alerts[0] ?? '', /^SLO VIOLATION: availability:2 \(actual: 0\.97/);
  assert.is(report.active_alerts[1], 'Error budget exhausted for shard 2');
  const rules = ['availability critical', 'availability warning', 'availability info'];
  assert.equal(firing(report), rules);
  for (const [at, seconds] of [300, 1_500, 5.5 * hour].entries()) {
    await pass(seconds);
    assert.equal(firing(await sloOf(monitor)), rules.slice(at + 1));
  }
  await pass(19 * hour);
  assert.is((await sloOf(monitor)).error_budget, 1);
  assert.ok((await sloOf(monitor, { windowSeconds: 48 * hour })).error_budget < 0);
});

test('only faults of the store count as failures, by their share of a round', async () => {
  const { monitor, pass, call } = monitored({ host: new PlayedHost() });
  const errors = ['THEMIS_DISK_FULL', 'THEMIS_VERSION_CONFLICT', 'THEMIS_NOT_LEADER'] as const;
  await pass(50, async () => {
    for (const code of errors) await call(kinds.write, 5, new ThemisError(code, 'refused'));
    await call(kinds.write, 5);
  });
  const { calls, failed_calls, availability } = await sloOf(monitor);
  assert.equal([calls, failed_calls], [40, 10]);
  near(availability, 0.75);
});

test('calls that a client gave up count when a node answers, and burn no budget', async () => {
  const { monitor, clock, calls, pass } = monitored({ host: new PlayedHost() });
  let isReached = false;
  const client = new GivenUpCalls(memoryTimers(clock), async () => {
    if (!isReached) throw new ThemisError('THEMIS_UNAVAILABLE', 'It is away.');
    return async (counts) =>
      checkedGivenUp(counts).forEach((n, kind) => void calls.gaveUp(kind, n));
  });
  for (const code of ['THEMIS_UNAVAILABLE', 'THEMIS_DEADLINE_EXCEEDED', 'THEMIS_IO'] as const) {
    for (const kind of [kinds.write, kinds.transaction])
      await client.count(kind, Promise.reject(new ThemisError(code, ''))).catch(codeOf);
  }
  await pass(10);
  isReached = true;
  await pass(20);
  const report = await sloOf(monitor);
  assert.equal([report.calls, report.failed_calls, report.availability], [3, 3, 1]);
  assert.throws(() => checkedGivenUp([1, 2, 3, -4]), /malformed/);
});

test('a process that stands still observes nothing meanwhile, and says so', async () => {
  const host = new PlayedHost();
  const { monitor, clock, pass } = monitored({ host });
  await pass(20);
  host.busy += 45_000;
  const running = clock.monotonicMs.bind(clock);
  const wall = clock.wallMs.bind(clock);
  Object.assign(clock, { monotonicMs: () => running() + 45_000, wallMs: () => wall() + 45_000 });
  const { observed_seconds, warnings } = await sloOf(monitor);
  assert.is(observed_seconds, 25);
  assert.match(warnings.map(({ message }) => message).join(), /^Node 1: .* stood still for 40 s/);
  assert.equal(monitor.standstill, { fromMs: running() + 5_000, toMs: running() + 45_000 });
  const { answers } = await monitor.observe({ sums: [3_600], slotSeconds: 0 });
  assert.is(Tally.of(answers[0]?.sums[0] ?? []).get(columns.busyMs), 5_000);
});

test('damaged keys miss the objective of durability, although no large value is lost', async () => {
  const { monitor, durability, pass } = monitored({ host: new PlayedHost() });
  Object.assign(durability, { damagedShards: 1 });
  await pass(10);
  const { durability_slo: own, active_alerts } = await sloOf(monitor);
  assert.equal([own.lost_values, own.damaged_shards, own.met], [0, 1, false]);
  assert.equal(active_alerts, ['SLO VIOLATION: damaged_shards (actual: 1, target: 0)']);
});

test('latency, lag, elections and durability are judged by their targets', async () => {
  const { monitor, calls, lags, durability, pass, call } = monitored({ host: new PlayedHost() });
  for (let n = 0; n < 100; n++) await call(kinds.read, n < 80 ? 4 : 60);
  for (let n = 0; n < 100; n++) await call(kinds.transaction, 90);
  lags.set(1, 20).set(2, 300);
  calls.elected(6_000);
  Object.assign(durability, { lostValues: 2, replicas: 2 });
  await pass(10);
  const report = await sloOf(monitor);
  const names = report.active_alerts.map((alert) => /: (\S+) \(/.exec(alert)?.[1]);
  const violated = ['latency_p99:read', 'replication_lag:2', 'data_loss', 'min_replicas'];
  assert.equal(names, [...violated, 'leader_election_time', 'latency_read']);
  near(report.latency_slos[0]?.error_budget, -19);
  near(report.latency_slos[0]?.p50_ms, 4, 0.3);
  assert.is(report.latency_slos[3]?.met, true);
});

test('under load every call is counted, few are timed, and the quantiles hold', async () => {
  const { monitor, calls, clock } = monitored();
  let timed = 0;
  for (let n = 0; n < 200_000; n++) {
    const beganMs = calls.begin(kinds.read);
    if (beganMs >= 0) timed++;
    clock.advance(n % 16 === 0 ? 0.04 : 0.0018);
    calls.ended(kinds.read, beganMs);
  }
  const { calls: counted, p50_ms, p99_ms } = must((await sloOf(monitor)).latency_slos[0], 'reads');
  assert.is(counted, 200_000);
  assert.ok(timed < 3_000, `${timed} were timed`);
  near(p50_ms, 0.0018, 0.3);
  near(p99_ms, 0.04, 0.3);
});

test('slow calls that follow a burst are all timed', async () => {
  const { monitor, calls, clock } = monitored();
  const call = (ms: number): void => {
    const beganMs = calls.begin(kinds.transaction);
    clock.advance(ms);
    calls.ended(kinds.transaction, beganMs);
  };
  for (let n = 0; n < 3_000; n++) call(0.01);
  clock.advance(200);
  for (let n = 0; n < 60; n++) call(700);
  near(calls.sumMs(kinds.transaction), 60 * 700, 0.01);
  assert.ok((await sloOf(monitor)).latency_slos.some(({ met }) => met === false));
});

test('windows keep a bounded number of slots, and sum up exactly', () => {
  const windows = new Windows();
  const [stepMs, endMs] = [600_000, 40 * 86_400_000];
  for (let toMs = stepMs; toMs <= endMs; toMs += stepMs) {
    const span = { fromMs: toMs - stepMs, toMs, tally: Tally.of([0, stepMs]) };
    windows.add(span, toMs > endMs - 86_400_000 ? undefined : 2);
  }
  for (const [at, { slots }] of tiers.entries()) assert.ok(windows.spans(at).length <= slots + 1);
  for (const ms of [61_000, 1_234_567, 86_400_001, 30 * 86_400_000]) {
    near(windows.sum(ms, endMs).get(0), ms, 1e-9);
  }
});

/** Ten minutes with ten reads, and one minute in which a shard is down. */
async function firstProcess(host: PlayedHost, stepMs = 0): Promise<number> {
  const { monitor, clock, states, pass, call } = monitored({ host });
  for (let n = 0; n < 10; n++) await call(kinds.read, 500);
  states.set(1, false);
  await pass(60);
  states.set(1, true);
  clock.jumpWall(stepMs);
  await pass(535);
  const { warnings, availability } = await sloOf(monitor);
  near(availability, 0.95, 1e-4);
  assert.equal(
    warnings.map(({ code }) => code),
    stepMs === 0 ? [] : ['THEMIS_CLOCK_STEPPED'],
  );
  await monitor.close();
  return clock.wallMs();
}

const year = 365 * 86_400_000;
const restarts: [stepMs: number, gapMs: number, calls: number, warnings: string[]][] = [
  [0, 1_000, 10, []],
  [0, 25 * hour * 1000, 0, []],
  [0, -year, 10, ['THEMIS_CLOCK_STEPPED']],
  [year, 1_000, 10, []],
  [-year, 1_000, 10, []],
];

for (const [stepMs, gapMs, calls, warnings] of restarts) {
  test(`windows survive a clock step of ${stepMs} ms and a restart ${gapMs} ms later`, async () => {
    const host = new PlayedHost();
    const clock = new ManualClock(77, (await firstProcess(host, stepMs)) + gapMs);
    const report = await sloOf(monitored({ host, clock }).monitor);
    assert.equal([report.calls, report.warnings.map(({ code }) => code)], [calls, warnings]);
    near(report.availability, calls === 0 ? 1 : 0.95, 1e-4);
  });
}

test('a damaged or full file costs history and gives a warning', async () => {
  const host = new PlayedHost();
  const clock = new ManualClock(0, await firstProcess(host));
  host.file[host.file.length - 9] = 0x39;
  host.file = host.file.subarray(0, -3);
  host.isFull = true;
  const { monitor, pass } = monitored({ host, clock });
  await pass(60);
  const { calls, warnings } = await sloOf(monitor);
  assert.is(calls, 10);
  assert.match(warnings.map(({ message }) => message).join(), /1 of its lines.*cannot be saved/);
});

test('zeros that a crash has left at the end cost no line', async () => {
  const host = new PlayedHost();
  const clock = new ManualClock(0, await firstProcess(host));
  host.file = Buffer.concat([host.file, Buffer.alloc(100)]);
  const { calls, warnings } = await sloOf(monitored({ host, clock }).monitor);
  assert.equal([calls, warnings], [10, []]);
});

test('a long file is compacted, and nothing counts twice', async () => {
  const host = new PlayedHost();
  const clock = new ManualClock(0, await firstProcess(host));
  host.file = Buffer.concat([host.file, Buffer.from('\n'), Buffer.alloc(limits.sloFileBytes, 'x')]);
  const second = monitored({ host, clock, saves: 'used' });
  await second.pass(125, () => second.call(kinds.write, 10));
  assert.is((await sloOf(second.monitor)).calls, 35);
  await second.monitor.close();
  assert.ok(host.file.length < 10_000);
  assert.is((await sloOf(monitored({ host, clock }).monitor)).calls, 35);
});

test('an idle embedded store writes nothing', async () => {
  const host = new PlayedHost();
  const { monitor, pass, call } = monitored({ host, saves: 'used' });
  await call(kinds.write, 1);
  await pass(600);
  assert.is((await sloOf(monitor)).observed_seconds, 600);
  await monitor.close();
  assert.is(host.writes, 1);
});

test('reports of a cluster add up its nodes, whatever their clocks say', async () => {
  const nodes = [1, 2].map((node) => {
    return monitored({ node, host: new PlayedHost(), clock: new ManualClock(0, node * year) });
  });
  for (const { pass, call, calls } of nodes) {
    calls.elected(100);
    await pass(60, async () => {
      for (let n = 0; n < 10; n++) await call(kinds.write, 5).then(() => calls.countShard(2));
    });
  }
  const silent = [{ node: 3, code: 'THEMIS_UNAVAILABLE', message: 'It is away.' }] as const;
  const cluster: Parameters<typeof sloOf>[0] = {
    observe: async (question) => {
      const all = await Promise.all(nodes.map(({ monitor }) => monitor.observe(question)));
      return { answers: all.flatMap(({ answers }) => answers), silent };
    },
  };
  const { calls, election_slo, warnings, nodes: numbers } = await sloOf(cluster);
  assert.equal([calls, election_slo.elections, numbers], [240, 1, [1, 2]]);
  assert.equal(warnings, [{ code: 'THEMIS_UNAVAILABLE', message: 'Node 3: It is away.' }]);
  const { points, shards } = await usageOf(cluster);
  assert.equal(
    points.map(({ writesPerSecond }) => writesPerSecond),
    new Array(12).fill(4),
  );
  assert.equal(shards[0], { shard: 2, callsPerSecond: 4 });
});

test('an outage keeps its length when the nodes that were dead in it answer again', async () => {
  const nodes = [1, 2, 3].map((node) => monitored({ node, host: new PlayedHost() }));
  const cluster: Parameters<typeof sloOf>[0] = {
    observe: async (question) => {
      const all = await Promise.all(nodes.map(({ monitor }) => monitor.observe(question)));
      return { answers: all.flatMap(({ answers }) => answers), silent: [] };
    },
  };
  for (const { pass } of nodes) await pass(150);
  const survivor = must(nodes[0], 'node 1');
  survivor.states.set(1, false);
  await survivor.pass(50);
  const report = await sloOf(cluster);
  const ofShards = report.availability_slos.map(({ availability }) => availability);
  assert.equal([ofShards, report.availability, report.observed_seconds], [[0.75, 1], 0.875, 200]);
  assert.equal(report.burn_rates, (await sloOf(survivor.monitor)).burn_rates);
});

test('objectives that are wrong or contradict themselves are refused by name', async () => {
  const wrong: [slo: unknown, message: RegExp][] = [
    ['availability=1', /no budget/],
    [{ availability: 99.9 }, /availability is 99.9/],
    [{ readP50Ms: 20, readP99Ms: 10 }, /readP50Ms is above readP99Ms/],
    ['availabilty=0.9', /Did you mean availability/],
    ['windowSeconds=59', /from 60/],
    ['electionMs=\u001b[2J', /"\\u001b\[2J"/],
    [{ scanP99Ms: Number.NaN }, /scanP99Ms is NaN/],
  ];
  for (const [slo, message] of wrong) {
    assert.throws(
      () => validateOptions('store', { slo: slo as string }),
      (error: unknown) =>
        isThemisError(error, 'THEMIS_CONFIG_INVALID') && message.test(error.message),
    );
  }
  assert.is(validateOptions('store', { slo: { readP99Ms: 2 } }).slo?.readP50Ms, 2);
  const code = await sloOf(monitored().monitor, { windowSeconds: 1 }).catch(codeOf);
  assert.is(code, 'THEMIS_CONFIG_INVALID');
  for (const question of [null, { sums: ['1'], slotSeconds: 0 }, { sums: [], slotSeconds: 1e9 }]) {
    assert.throws(() => checkedQuestion(question), /malformed/);
  }
});

test('an outage that a node has seen in part before its restart counts once', async () => {
  const [clock, host] = [new ManualClock(), new PlayedHost()];
  const before = monitored({ clock, host });
  await before.pass(100);
  const fromMs = clock.monotonicMs();
  before.states.set(1, false);
  await before.pass(60);
  await before.monitor.close();
  clock.advance(40_000);
  const toMs = clock.monotonicMs();
  const { monitor, pass } = monitored({ clock, host });
  await pass(200);
  await monitor.addOutage([1], fromMs, toMs);
  const report = await sloOf(monitor);
  assert.is(report.observed_seconds, 400);
  near(report.availability_slos[0]?.availability, 0.75);
});

test.run();
