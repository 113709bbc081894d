/**
 * The cost of objectives and metrics: the time that the meter adds to a call, and how long the
 * pages of a node with 64 shards and 30 days of history take.
 */
import { join } from 'node:path';
import { open, startNode } from '../../src/index.ts';
import {
  keepProcessAlive,
  nodeClock,
  nodeHostMeter,
  nodeTimers,
} from '../../src/runtime/io/index.ts';
import { CallMeter, type CallTimer, kinds, unmeasured } from '../../src/runtime/slo/index.ts';
import { historyName, ObjectivesFile } from '../../src/runtime/slo/objectives-file.ts';
import { shardAt, Tally } from '../../src/runtime/slo/tally.ts';
import { Windows } from '../../src/runtime/slo/windows.ts';
import { median } from '../harness/index.ts';

const clock = nodeClock();
const nextTick = () => new Promise<void>((resolve) => setImmediate(resolve));

/** Nanoseconds a call, in the best of 100 short rounds: other processes disturb the others. */
async function bestNs(call: () => Promise<unknown>): Promise<number> {
  const calls = 2_000;
  let bestMs = Number.POSITIVE_INFINITY;
  for (let round = 0; round < 100; round++) {
    const beganMs = clock.monotonicMs();
    for (let n = 0; n < calls; n++) await call();
    bestMs = Math.min(bestMs, clock.monotonicMs() - beganMs);
  }
  return (bestMs * 1e6) / calls;
}

async function measureCalls(folder: string, notes: string[]): Promise<void> {
  const done = Promise.resolve();
  const through = (meter: CallTimer) => {
    return bestNs(() => meter.end(kinds.read, meter.begin(kinds.read), done));
  };
  const bare = await through(unmeasured);
  for (const failures of ['reported', 'followed'] as const) {
    const ns = (await through(new CallMeter({ clock, timers: nodeTimers() }, failures))) - bare;
    notes.push(`meter, failures ${failures}: ${ns.toFixed(0)} ns a call`);
  }
  const db = await open(folder);
  await db.put('key', 'value');
  notes.push(`cached get, meter included: ${(await bestNs(() => db.get('key'))).toFixed(0)} ns`);
  await db.close();
}

/** Fills every column of every slot. */
async function writeHistory(folder: string): Promise<void> {
  const tally = new Tally();
  for (let column = 0; column < shardAt(65); column++) tally.add(column, column % 3 && 1e6);
  const [windows, toMs] = [new Windows(), clock.monotonicMs()];
  windows.add({ fromMs: toMs - 30 * 86_400_000, toMs, tally });
  const deps = { path: join(folder, historyName), files: nodeHostMeter().files, clock };
  await new ObjectivesFile({ ...deps, breathe: nextTick }).replace(windows);
}

async function measurePage(name: string, page: () => Promise<string>): Promise<string> {
  const [times, stalls]: [number[], number[]] = [[], []];
  for (let round = 0; round < 31; round++) {
    const beganMs = clock.monotonicMs();
    let [isDone, stallMs] = [false, 0];
    const answered = nextTick().then(page);
    void answered.finally(() => {
      isDone = true;
    });
    while (!isDone) {
      const tickMs = clock.monotonicMs();
      await nextTick();
      stallMs = Math.max(stallMs, clock.monotonicMs() - tickMs);
    }
    times.push(clock.monotonicMs() - beganMs);
    stalls.push(stallMs);
  }
  const of = (all: number[]) => `${all[0]?.toFixed(1)} first, ${median(all).toFixed(1)} median`;
  return `${name}: ms to answer ${of(times)}; longest tick ${of(stalls)}`;
}

async function measurePages(directory: string, notes: string[]): Promise<void> {
  const options = { directory, listen: '127.0.0.1:0', certificates: null, shards: 64 };
  const first = await startNode(options);
  await first.whenReady().finally(() => first.stop());
  await writeHistory(directory);
  const node = await startNode({ directory, certificates: null });
  await node.whenReady();
  await node.slo();
  notes.push(await measurePage('/metrics', () => node.metrics()));
  notes.push(await measurePage('/slo', async () => JSON.stringify(await node.slo())));
  await node.stop();
}

export async function measureObjectives(folder: string): Promise<string[]> {
  const [release, notes] = [keepProcessAlive(), [] as string[]];
  await measureCalls(join(folder, 'store'), notes)
    .then(() => measurePages(join(folder, 'node'), notes))
    .finally(release);
  return notes;
}
