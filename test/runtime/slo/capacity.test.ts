/** Capacity from a played history whose growth and costs are known. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { capacityOf, kinds, type Observable } from '../../../src/runtime/slo/index.ts';
import { durabilityOf } from '../../../src/store/health/index.ts';
import { monitored, PlayedHost } from './monitored.ts';

function near(actual: number | null | undefined, expected: number): void {
  assert.ok(Math.abs((actual ?? 0) / expected - 1) < 0.03, `${actual} is about ${expected}`);
}

/** Data grows by 100 GB a day; a read costs 2 ms and a write 10 ms, in a mix that changes. */
async function played(minutes: number, hasReads = true) {
  const host = new PlayedHost();
  const { monitor, calls, durability, pass } = monitored({ host, slo: 'probeSeconds=60' });
  Object.assign(durability, { replicas: 1, voters: 1 });
  let minute = 0;
  await pass(minutes * 60, () => {
    const reads = hasReads && minute++ % (minutes / 2) < minutes / 4 ? 600 : 0;
    for (let n = 0; n < reads; n++) calls.begin(kinds.read);
    for (let n = 0; n < 300; n++) calls.begin(kinds.write);
    host.busy += reads * 2 + 300 * 10;
    host.disk.dataBytes += 100e9 / 1_440;
  });
  return monitor;
}

test('a disk is full when it refuses writes, before its last byte is taken', async () => {
  const host = new PlayedHost();
  host.disk.dataBytes = host.disk.totalBytes - 2 ** 20;
  const { monitor, pass } = monitored({ host });
  await pass(10);
  const { limits } = await capacityOf(monitor);
  assert.is(limits.find(({ limit }) => limit === 'disk_full')?.days, 0);
});

for (const minutes of [12, 240, 1_440]) {
  test(`${minutes} minutes of history give growth, limits and costs`, async () => {
    const report = await capacityOf(await played(minutes));
    near(report.dataBytesPerDay, 100e9);
    const passed = minutes / 1_440;
    for (const [at, days] of [8, 9, 10].entries()) near(report.limits[at]?.days, days - passed);
    near(report.callsPerSecond, 10);
    near(report.cost.readMs, 2);
    near(report.cost.writeMs, 10);
    assert.is(report.plan, null);
  });
}

test('a stated load needs the nodes of its scarcest resource', async () => {
  const monitor = await played(240);
  const plans = [
    [{ readsPerSecond: 10 }, 1, 'replicas'],
    [{ readsPerSecond: 500, writesPerSecond: 200 }, 5, 'load'],
    [{ writesPerSecond: 100, dataBytes: 2_000e9 }, 3, 'disk'],
  ] as const;
  for (const [load, nodes, limitedBy] of plans) {
    const { plan } = await capacityOf(monitor, load);
    assert.equal([plan?.nodes, plan?.limitedBy], [nodes, limitedBy]);
  }
});

/** Node 6 is a spare. A copy has 1 GB, and grows by 1 GB a day. */
async function fiveNodes() {
  const places = [
    [1, 2, 3, 4, 5],
    [2, 3, 4],
    [3, 4, 5],
    [1, 4, 5],
    [1, 2, 5],
    [1, 2, 3],
  ];
  const groups = places.map((nodes, group) => {
    return { group, nodes, slots: group === 0 ? 0 : 10, replicas: [] };
  });
  const health = { shards: [], groups };
  const monitors = [];
  for (const node of [1, 2, 3, 4, 5, 6]) {
    const host = new PlayedHost();
    const bytes = node === 6 ? 0 : 0.6e9;
    host.disk.dataBytes = bytes;
    const { monitor, durability, pass } = monitored({ node, host, slo: 'probeSeconds=60' });
    Object.assign(durability, durabilityOf(health, node));
    // Node 5 has had a new folder for a minute.
    if (node === 5) host.disk.dataBytes += (29 * bytes) / 1_440;
    await pass(node === 5 ? 60 : 1_800, () => {
      host.disk.dataBytes += bytes / 1_440;
    });
    monitors.push(monitor);
  }
  return monitors;
}

test('further, spare, new and silent nodes leave the size of one copy as it is', async () => {
  const monitors = await fiveNodes();
  for (const away of [[], [6], [1], [1, 2, 3, 6]]) {
    const silent = away.map((node) => ({ node, code: 'THEMIS_IO', message: '' }) as const);
    const asked = monitors.filter((_, at) => !away.includes(at + 1));
    const observe: Observable['observe'] = async (question) => {
      const all = await Promise.all(asked.map((monitor) => monitor.observe(question)));
      return { answers: all.flatMap(({ answers }) => answers), silent };
    };
    const report = await capacityOf({ observe }, { dataBytes: 2_600e9 });
    assert.equal([report.replicas, report.plan?.nodes], [3, 10]);
    near(report.dataBytes, 1.02e9);
    near(report.dataBytesPerDay, 1e9);
  }
});

test('nothing is guessed: no trend without history, no plan without a measured cost', async () => {
  const fresh = await capacityOf(monitored({ host: new PlayedHost() }).monitor);
  assert.equal([fresh.dataBytesPerDay, fresh.cost], [null, { readMs: null, writeMs: null }]);
  assert.ok(fresh.limits.every(({ days }) => days === null));
  const monitor = await played(12, false);
  assert.is(await capacityOf(monitor, { readsPerSecond: 1 }).catch(codeOf), 'THEMIS_UNAVAILABLE');
  assert.is(await capacityOf(monitor, { dataBytes: -1 }).catch(codeOf), 'THEMIS_CONFIG_INVALID');
});

test('the second question names the nodes that the first has waited for in vain', async () => {
  const store = await played(10);
  const silent = [{ node: 2, code: 'THEMIS_UNAVAILABLE', message: 'No answer.' }] as const;
  const named: unknown[] = [];
  await capacityOf({
    observe: async (question) => {
      named.push(question.silent);
      return { ...(await store.observe(question)), silent };
    },
  });
  assert.equal(named, [undefined, silent]);
});

test.run();
