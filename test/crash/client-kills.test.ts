/**
 * Single-key operations are linearizable, also over kills: clients of a process read, write and
 * delete a few keys, the process is killed with SIGKILL at a random moment, the next one opens the
 * folder and goes on. The history of all of them is one, in which what a kill left unanswered may
 * have taken effect at any time after, or never; a checker finds an order that explains it all.
 */
// long: each case starts and kills client processes

import { join } from 'node:path';
import { test } from 'uvu';
import type { ThemisOptions } from '../../src/index.ts';
import { KiB, MiB } from '../../src/runtime/base/index.ts';
import { seededRandom } from '../../src/runtime/io/index.ts';
import { mergedOperationsOf } from '../../src/tools/checker/index.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { testSeed as seed } from '../fixtures/test-seed.ts';
import { mustBeLinearizable } from '../tools/checker/verdicts.ts';
import {
  assertTelling,
  type KeyValueHistory,
  type KeyValueOperation,
  clientKeys as keys,
  planKill,
  readAll,
  runClients,
} from './client-runs.ts';

const clientCount = 7;

/** Few threads: most of a round is the start of its process. */
const small: ThemisOptions = { segmentBytes: MiB, computeThreads: 1, deviceThreads: 1 };

interface Scenario {
  readonly name: string;
  readonly kills: number;
  readonly options: ThemisOptions;
  readonly valueBytesMax: number;
}

const scenarios: readonly Scenario[] = [
  {
    name: 'values in the log',
    kills: 4,
    options: small,
    valueBytesMax: 300,
  },
  {
    name: 'durability buffered',
    kills: 2,
    options: { ...small, durability: 'buffered' },
    valueBytesMax: 300,
  },
  {
    name: 'values on devices and in the log',
    kills: 2,
    options: { ...small, deviceThreads: 2, inlineBytesMax: 256 },
    valueBytesMax: KiB,
  },
];

async function recordScenario(scenario: Scenario, own: number): Promise<KeyValueOperation[]> {
  const { options, kills, valueBytesMax } = scenario;
  const random = seededRandom(own).stream('kills');
  const parent = temporaryFolder();
  const folder = join(parent, 'data');
  const histories: KeyValueHistory[] = [];
  for (let round = 0; round < kills; round++) {
    const clients = Array.from({ length: clientCount }, (_, at) => round * clientCount + at);
    const job = { folder, seed: own, options, keys, clients, valueBytesMax };
    histories.push(await runClients(job, planKill(random, round)));
  }
  histories.push(await readAll(folder, options));
  return mergedOperationsOf(histories);
}

/** All at once: a child mostly waits for the disk. */
const recordings = scenarios.map((scenario, at) => recordScenario(scenario, seed + at));
const all = Promise.allSettled(recordings);

for (const [at, scenario] of scenarios.entries()) {
  test(`clients over ${scenario.kills} kills are linearizable: ${scenario.name}`, async () => {
    await all;
    const operations = (await recordings[at]) ?? [];
    mustBeLinearizable(operations);
    assertTelling(operations, scenario.kills);
    console.log(`${scenario.name}: ${operations.length} operations`);
  });
}

test.run();
