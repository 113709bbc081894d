/** Single puts into a store with and without an archive in a folder, in alternating rounds. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { inLanes } from '../../src/base/index.js';
import { open, type Themis } from '../../src/index.js';
import { median, medianRatio, runInTurns } from '../harness/index.js';

const { values } = parseArgs({
  options: {
    puts: { type: 'string', default: '500000' },
    rounds: { type: 'string', default: '5' },
  },
});
const [puts, rounds] = [Number(values.puts), Number(values.rounds)];
if (![puts, rounds].every((count) => Number.isInteger(count) && count > 0)) {
  throw new Error('--puts and --rounds take whole numbers above 0.');
}
const putsAtOnce = 256;
const value = 'x'.repeat(100);

const figures = ['puts/s', 'us a put in the event loop', 'us a put in all threads'] as const;
type PutCost = Record<(typeof figures)[number], number>;

/** Of the main thread, which Linux counts in nanoseconds, and of the process. */
function processorMicroseconds(): { loop: number; all: number } {
  const { user, system } = process.cpuUsage();
  const loopNs = Number.parseInt(readFileSync('/proc/self/schedstat', 'utf8'), 10);
  return { loop: loopNs / 1_000, all: user + system };
}

function putMany(db: Themis, first: number, count: number): Promise<void> {
  return inLanes(count, putsAtOnce, (at) => {
    return db.put(`key${String(((first + at) * 7_919) % 1e7).padStart(13, '0')}`, value);
  });
}

async function whenArchived(db: Themis): Promise<void> {
  const nowMs = Date.now();
  for (;;) {
    const { archive } = await db.info();
    if (!archive || (archive.archivedMs ?? 0) >= nowMs) return;
    if (archive.problem !== null) throw new Error(archive.problem);
    await sleep(50);
  }
}

/** The processor time includes the shipping of the last puts. */
async function costIn(db: Themis): Promise<PutCost> {
  const warmupPuts = Math.ceil(puts / 4);
  await putMany(db, 0, warmupPuts);
  await whenArchived(db);
  const [beganMs, before] = [performance.now(), processorMicroseconds()];
  await putMany(db, warmupPuts, puts);
  const rate = (1_000 * puts) / (performance.now() - beganMs);
  await whenArchived(db);
  const after = processorMicroseconds();
  return {
    'puts/s': rate,
    'us a put in the event loop': (after.loop - before.loop) / puts,
    'us a put in all threads': (after.all - before.all) / puts,
  };
}

async function runRound(name: 'without' | 'with'): Promise<PutCost> {
  const folder = mkdtempSync(path.join(tmpdir(), 'themis-archive-'));
  try {
    const options = name === 'with' ? { archive: path.join(folder, 'archive') } : {};
    const db = await open(path.join(folder, 'store'), options);
    const cost = await costIn(db).finally(() => db.close());
    console.log(`${name}: ${figures.map((one) => `${shown(cost[one])} ${one}`).join(', ')}`);
    return cost;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function shown(figure: number): string {
  return figure.toFixed(figure < 1_000 ? 2 : 0);
}

const names = ['without', 'with'] as const;
const contestants = names.map((name) => ({ name, run: () => runRound(name) }));
const samples = await runInTurns(contestants, { rounds, warmupRounds: 1 });
console.log(`Medians of ${rounds} rounds of ${puts} puts, after one round to warm up:`);
for (const figure of figures) {
  const [plain = [], archived = []] = names.map((name) => {
    return samples.get(name)?.map((cost) => cost[figure]);
  });
  const percent = 100 * ((medianRatio(archived, plain) ?? Number.NaN) - 1);
  const both = `${shown(median(plain))} without, ${shown(median(archived))} with an archive`;
  console.log(`${figure}: ${both}, ${percent > 0 ? '+' : ''}${percent.toFixed(1)} %`);
}
