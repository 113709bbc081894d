/**
 * Suite `blob`: large values on six devices under 4 + 2, against plain files with fsync on the same
 * disk, in turns, each measurement in a process of its own. Reads are of values in the cache of the
 * system, and in one workload from the disk. Degraded reads miss one device of six. A
 * rebuild of one is compared with writing as many bytes to one file in order.
 */
import fs from 'node:fs';
import path from 'node:path';
import { KiB, MiB } from '../../src/runtime/base/index.ts';
import { limits } from '../../src/runtime/config/index.ts';
import {
  chosenOf,
  entryUrl,
  inFolder,
  type Row,
  rowsOf,
  runInTurns,
  runIsolated,
  type Sample,
  type SuiteOptions,
  type Timing,
  timingOf,
} from '../harness/index.ts';
import type { BlobContestant } from './contestant.ts';
import { blobContestants } from './contestants.ts';
import { canEvict } from './evict.ts';
import { memoryRoom } from './memory-folder.ts';
import { dataFragments } from './rebuild.ts';
import { type BlobRun, runBlobs } from './run.ts';

export interface BlobSuiteOptions extends SuiteOptions, Timing {
  readonly withPeers: boolean;
  /** Bytes of a dataset that is read. */
  readonly datasetBytes: number;
  readonly isolate: boolean;
}

interface Workload {
  readonly name: string;
  readonly kind: 'put' | 'get' | 'rebuild';
  readonly valueBytes: number;
  readonly inFlight: number;
  readonly isDegraded?: boolean;
  readonly isCold?: boolean;
  readonly isInMemory?: boolean;
}

const rebuilds: readonly Workload[] = [
  { name: 'rebuild', kind: 'rebuild', valueBytes: 1 * MiB, inFlight: 1 },
  { name: 'rebuild-small', kind: 'rebuild', valueBytes: 128 * KiB, inFlight: 1 },
  { name: 'rebuild-large', kind: 'rebuild', valueBytes: 16 * MiB, inFlight: 1 },
];
const workloads: readonly Workload[] = [
  { name: 'put', kind: 'put', valueBytes: 1 * MiB, inFlight: 16 },
  { name: 'put-small', kind: 'put', valueBytes: 128 * KiB, inFlight: 64 },
  { name: 'get', kind: 'get', valueBytes: 1 * MiB, inFlight: 16 },
  { name: 'get-small', kind: 'get', valueBytes: 128 * KiB, inFlight: 64 },
  { name: 'get-cold', kind: 'get', valueBytes: 1 * MiB, inFlight: 16, isCold: true },
  { name: 'get-degraded', kind: 'get', valueBytes: 1 * MiB, inFlight: 16, isDegraded: true },
  ...rebuilds,
  ...rebuilds.map((one) => {
    return { ...one, name: one.name.replace('rebuild', 'rebuild-apart'), isInMemory: true };
  }),
];

/** Datasets of rebuilds are this many times as large: a rebuild covers one device of six. */
const rebuildFactor = 2;
/** Size of six devices in memory: two volumes each. */
const memoryBytes = 12 * limits.volumeBytes;

export async function runBlobSuite(options: BlobSuiteOptions): Promise<{ readonly rows: Row[] }> {
  const rows: Row[] = [];
  const names = chosenOf(
    workloads.map(({ name }) => name),
    options.workloads,
  );
  const chosen = workloads.filter(
    ({ name, isCold, isInMemory }) =>
      names.includes(name) &&
      (isCold !== true || canEvict) &&
      (isInMemory !== true || memoryRoom() > memoryBytes),
  );
  for (const workload of chosen) {
    rows.push(...(await inFolder(options.folder, (folder) => measure(workload, folder, options))));
  }
  return { rows };
}

async function measure(
  workload: Workload,
  folder: string,
  options: BlobSuiteOptions,
): Promise<Row[]> {
  const { name, kind, valueBytes, inFlight } = workload;
  options.progress(`blob: ${name}, ${inFlight} values of ${valueBytes} bytes in flight`);
  const contestants = blobContestants.slice(0, options.withPeers ? undefined : 1).map((one) => {
    const own = path.join(folder, one.name.replaceAll(' ', '-'));
    const anew = (fresh: string) => runOne(one, fresh, workload, options, kind) as Promise<Sample>;
    const run = () =>
      kind === 'get' ? runGets(one, own, workload, options) : inFolder(folder, anew);
    return { name: one.name, run };
  });
  return rowsOf({
    workload: name,
    parameters: { inflight: inFlight, bytes: valueBytes },
    samples: await runInTurns(contestants, options),
    durability: (contestant) => durabilityOf(contestant, workload),
    bytesPerOperation: kind === 'rebuild' ? valueBytes / dataFragments : valueBytes,
  });
}

function durabilityOf(contestant: string, { isDegraded, kind }: Workload): string {
  if (kind === 'rebuild') {
    const isSubject = contestant === blobContestants[0]?.name;
    return isSubject ? 'synced and read back' : 'one file in order, fsync';
  }
  const found = blobContestants.find(({ name }) => name === contestant);
  const loss = isDegraded === true && found?.degrade !== null ? ', one device lost' : '';
  return `${found?.durability ?? ''}${loss}`;
}

/** One folder for all rounds, filled by the first. */
async function runGets(
  contestant: BlobContestant,
  folder: string,
  workload: Workload,
  options: BlobSuiteOptions,
): Promise<Sample> {
  if (!fs.existsSync(folder)) {
    fs.mkdirSync(folder, { recursive: true });
    await runOne(contestant, folder, workload, options, 'fill');
    if (workload.isDegraded === true) contestant.degrade?.(folder);
  }
  return (await runOne(contestant, folder, workload, options, 'get')) as Sample;
}

function runOne(
  contestant: BlobContestant,
  folder: string,
  { valueBytes, inFlight, isCold = false, isInMemory = false }: Workload,
  options: BlobSuiteOptions,
  kind: BlobRun['kind'],
): Promise<unknown> {
  const { datasetBytes } = options;
  const bytes = kind === 'rebuild' ? rebuildFactor * datasetBytes : datasetBytes;
  const values = Math.max(1, Math.floor(bytes / valueBytes));
  const load = { kind, folder, valueBytes, inFlight, isCold, isInMemory, values };
  const request: BlobRun = { ...timingOf(options), ...load, contestant: contestant.name };
  if (!options.isolate) return runBlobs(request);
  const entry = entryUrl('../blob/child.ts');
  return runIsolated({ entry, request, name: `${contestant.name} ${kind}` });
}
