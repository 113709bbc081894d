/**
 * Real processes that write to real folders and are killed with SIGKILL at random points of their
 * progress: everything acknowledged is there, what was in flight is there whole or not at all,
 * and nothing else is. Each child is opened by the next at once, which also reads the folder.
 */

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ThemisOptions } from '../../src/index.ts';
import { type RandomStream, seededRandom } from '../../src/runtime/io/index.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { testSeed as seed } from '../fixtures/test-seed.ts';
import { FolderModel, workers } from './folder-model.ts';
import { type KillPlan, runWriter, type WriterReport } from './writer-process.ts';

const MiB = 1024 * 1024;

/** A folder, and how its writers live and die. */
interface Scenario {
  readonly name: string;
  readonly rounds: number;
  readonly options: ThemisOptions;
  readonly plan: (random: RandomStream, round: number) => KillPlan;
  readonly snapshots?: boolean;
  /** Writes of one worker in flight. */
  readonly inFlight?: number;
  /** Workers that write. Default: all. */
  readonly writingWorkers?: number;
  /** Changes the folder before a round. */
  readonly before?: (folder: string, round: number) => void;
  /** Checks that the reports show the scenario that the name describes. */
  readonly check?: (reports: readonly WriterReport[]) => void;
}

/** All values in the log: only there do all writes take effect in the order of the calls. */
const small: ThemisOptions = { segmentBytes: MiB, inlineBytesMax: 16 * MiB };
/** Nearly all values on six devices. */
const onDevices: ThemisOptions = { segmentBytes: MiB, inlineBytesMax: 64 };

function whileWriting(random: RandomStream): KillPlan {
  return { after: 'write', nth: 1 + random.below(500), delayMs: random.below(5) };
}

function whileOpening(random: RandomStream): KillPlan {
  return { after: 'opening', nth: 1, delayMs: random.below(500) };
}

const scenarios: readonly Scenario[] = [
  {
    name: 'writing, synced directly',
    rounds: 2,
    options: small,
    plan: whileWriting,
  },
  {
    name: 'writing, durability buffered',
    rounds: 2,
    options: { ...small, durability: 'buffered' },
    plan: whileWriting,
  },
  {
    name: 'writing alone on the event loop, beside snapshots',
    rounds: 2,
    options: { ...small, inlineCommit: true },
    inFlight: 1,
    writingWorkers: 1,
    snapshots: true,
    plan: whileWriting,
  },
  {
    name: 'writing values to devices',
    rounds: 2,
    options: onDevices,
    // One write to one key after the other, since small ones overtake large ones of other keys.
    inFlight: 1,
    plan: (random) => ({
      after: 'write',
      nth: workers + random.below(50),
      delayMs: random.below(5),
    }),
  },
  {
    name: 'opening and recovering',
    rounds: 3,
    options: { ...small, syncMode: 'dsync' },
    plan: (random, round) => (round === 2 ? whileWriting(random) : whileOpening(random)),
  },
  {
    name: 'taking snapshots, dropping and recycling the log behind them',
    rounds: 2,
    options: { ...small, syncMode: 'fdatasync' },
    snapshots: true,
    plan: (random, round) => ({
      after: round % 2 === 0 ? 'snapshot' : 'taken',
      nth: 2 + random.below(3),
      delayMs: random.below(60),
    }),
  },
  {
    name: 'rebuilding the state',
    rounds: 2,
    options: small,
    snapshots: true,
    plan: (random, round) =>
      round === 1 ? { after: 'taken', nth: 1, delayMs: random.below(100) } : whileOpening(random),
    before: (folder, round) => {
      if (round > 1) rmSync(join(folder, 'state'), { recursive: true, force: true });
    },
    check: (reports) => {
      assert.is.not(reports.at(-1)?.recovery?.rebuilt ?? null, null, 'from a snapshot');
    },
  },
];

for (const [at, scenario] of scenarios.entries()) {
  test(`killed while ${scenario.name}: acknowledged is there, in flight is old or new`, () =>
    runScenario(scenario, join(temporaryFolder(), 'data'), seed + at));
}

async function runScenario(scenario: Scenario, folder: string, own: number): Promise<void> {
  const random = seededRandom(own).stream('kills');
  const model = new FolderModel(own);
  const reports: WriterReport[] = [];
  let open: { readonly round: number; readonly acknowledged: readonly number[] } | null = null;
  for (let round = 1; round <= scenario.rounds + 1; round++) {
    const isLast = round > scenario.rounds;
    scenario.before?.(folder, round);
    const { options, inFlight, writingWorkers = workers } = scenario;
    const job = { folder, seed: own, round, options, writingWorkers, snapshots: false };
    // The last one only reads: it is killed as soon as it said what it found.
    const plan = isLast
      ? ({ after: 'ready', nth: 1, delayMs: 0 } as const)
      : scenario.plan(random, round);
    const report = await runWriter(
      {
        ...job,
        ...(inFlight !== undefined && { inFlight }),
        snapshots: scenario.snapshots === true && !isLast,
      },
      plan,
    );
    const where = `seed ${own}, round ${round}: ${report.errors}`;
    assert.is(report.signal, 'SIGKILL', where);
    assert.is(report.errors, '', where);
    assert.equal(report.recovery?.damages ?? [], [], where);
    assert.equal(report.recovery?.setAside ?? [], [], where);
    if (report.found !== null && open !== null) {
      model.judge(report.found, open.round, open.acknowledged);
      open = null;
    }
    if (report.ready) open = { round, acknowledged: report.acknowledged };
    reports.push(report);
  }
  assert.ok(reports.at(-1)?.ready);
  scenario.check?.(reports);
}

test.run();
