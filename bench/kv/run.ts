/**
 * One measurement, or one loading of a dataset, as a function of plain data: the same whether it
 * is called here or in a process of its own (child.ts).
 */
import { ThemisError } from '../../src/runtime/base/index.ts';
import { createRandomSource, type Sample, type Timing } from '../harness/index.ts';
import { keyOf, Shuffle, ValueSource } from './data.ts';
import type { LoadedPeer, PeerEntry, PeerModule } from './peer.ts';
import { loadPeer } from './peers.ts';
import type { Dataset } from './workload.ts';
import { workloadNamed } from './workloads.ts';
import { untilWritesRest } from './write-rest.ts';
import { ycsbKeyOf, ycsbValueBytes } from './ycsb.ts';

export interface KvRun extends Timing {
  readonly kind: 'run';
  readonly workload: string;
  readonly contestant: string;
  readonly folder: string;
  readonly keys: number;
  readonly valueBytes: number;
  readonly writers: number;
  readonly operationsMax: number;
  readonly intervalMs: number;
  /** Other processes whose processor time counts towards the requests. */
  readonly servers?: readonly number[];
}

export interface KvLoad {
  readonly kind: 'load';
  readonly dataset: Dataset;
  readonly contestant: string;
  readonly folder: string;
  readonly keys: number;
  readonly valueBytes: number;
  readonly seed: number;
}

/** Entries of one call of a peer's `load`. */
const loadEntries = 1_000;
/** Fewer keys are rewritten in the time of the warm-up. */
const manyKeys = 500_000;

export async function runKv(
  run: KvRun,
  progress: (line: string) => void,
  find: FindPeer = loadPeer,
): Promise<Sample> {
  const workload = workloadNamed(run.workload);
  const module = await moduleOf(run.contestant, find);
  const valueBytes = valueBytesOf(workload.dataset, run.valueBytes);
  const hasLongValues = valueBytes >= ycsbValueBytes;
  const peer = await module.open(run.folder, { durability: workload.durability, hasLongValues });
  try {
    const sample = await workload.run({
      ...run,
      peer,
      valueBytes,
      random: createRandomSource(run.seed, run.workload),
      values: new ValueSource(run.seed, valueBytes),
      progress: (line) => progress(`${run.contestant} ${line}`),
    });
    return sample;
  } finally {
    await peer.close();
  }
}

/** Fills a store with the dataset and closes it again, so that every run opens the same files. */
export async function loadKv(load: KvLoad, find: FindPeer = loadPeer): Promise<void> {
  const module = await moduleOf(load.contestant, find);
  const valueBytes = valueBytesOf(load.dataset, load.valueBytes);
  const hasLongValues = valueBytes >= ycsbValueBytes;
  const peer = await module.open(load.folder, { durability: 'buffered', hasLongValues });
  try {
    const values = new ValueSource(load.seed, valueBytes);
    const key = load.dataset === 'ycsb' ? ycsbKeyOf : keyOf;
    // In random order, as data arrives: an ordered load would leave an LSM tree without overlap.
    const shuffle = new Shuffle(load.keys, load.seed);
    const numberAt = module.loadsInOrder ? (i: number) => i : (i: number) => shuffle.at(i);
    for (let at = 0; at < load.keys; at += loadEntries) {
      const entries: PeerEntry[] = [];
      for (let i = at; i < Math.min(at + loadEntries, load.keys); i++) {
        const number = numberAt(i);
        entries.push([key(number), values.next(number, 0)]);
      }
      await peer.load(entries);
    }
    await peer.settle();
    if (load.keys >= manyKeys && !module.loadsInOrder) await untilWritesRest();
  } finally {
    await peer.close();
  }
}

/** Bytes of a value, which YCSB prescribes. */
export function valueBytesOf(dataset: Dataset, asked: number): number {
  return dataset === 'ycsb' ? ycsbValueBytes : asked;
}

type FindPeer = (name: string) => Promise<LoadedPeer>;

/** THEMIS_USAGE for a contestant that cannot be loaded. */
export async function moduleOf(name: string, find: FindPeer = loadPeer): Promise<PeerModule> {
  const loaded = await find(name);
  if (loaded.kind === 'loaded') return loaded.module;
  throw new ThemisError('THEMIS_USAGE', loaded.reason);
}
