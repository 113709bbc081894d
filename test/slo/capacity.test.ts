/** Capacity from a played history whose growth and costs are known. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf } from '../../src/base/index.js';
import { capacityOf, kinds } from '../../src/slo/index.js';
import { monitored, PlayedHost } from './monitored.js';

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

test('nothing is guessed: no trend without history, no plan without a measured cost', async () => {
  const fresh = await capacityOf(monitored({ host: new PlayedHost() }).monitor);
  assert.equal([fresh.dataBytesPerDay, fresh.cost], [null, { readMs: null, writeMs: null }]);
  assert.ok(fresh.limits.every(({ days }) => days === null));
  const monitor = await played(12, false);
  assert.is(await capacityOf(monitor, { readsPerSecond: 1 }).catch(codeOf), 'THEMIS_UNAVAILABLE');
  assert.is(await capacityOf(monitor, { dataBytes: -1 }).catch(codeOf), 'THEMIS_CONFIG_INVALID');
});

test.run();
