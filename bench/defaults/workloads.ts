/** The workloads of the suite `defaults`: a store, and the measurements that share it. */
import { chosenOf } from '../harness/index.ts';
import { type Encoding, inlineName, themisName } from '../kv/index.ts';
import type { OperationName } from './operations.ts';

export interface Measurement {
  readonly operation: OperationName;
  readonly inFlight: number;
  /** Of each product, the variants that may be its best here. */
  readonly contestants: readonly string[];
}

export interface DefaultsWorkload {
  readonly name: string;
  readonly encoding: Encoding;
  readonly size: 'empty' | 'cached' | 'large' | 'ycsb';
  readonly measurements: readonly Measurement[];
}

const always = [themisName, 'lmdb', 'better-sqlite3-tuned', 'rocksdb-js'];
const readers = [...always, 'better-sqlite3', 'classic-level'];
const transactors = [...always, 'lmdb-blocking', 'better-sqlite3-group'];

function read(operation: OperationName, inFlight = 1): Measurement {
  return { operation, inFlight, contestants: readers };
}

const basic = [read('get'), read('getsync'), read('scan-100')];
const concurrent = basic.toSpliced(1, 0, read('get', 64));
const allReads = [...concurrent, read('iterate-100'), read('scan-10')];

const workloads: readonly DefaultsWorkload[] = [
  { name: 'strings', encoding: 'string', size: 'cached', measurements: allReads },
  { name: 'json', encoding: 'json', size: 'cached', measurements: basic },
  {
    name: 'large',
    encoding: 'string',
    size: 'large',
    measurements: [...concurrent, read('scan-10')],
  },
  {
    name: 'transfers',
    encoding: 'string',
    size: 'cached',
    measurements: [
      { operation: 'transfer', inFlight: 1, contestants: transactors },
      { operation: 'transfer', inFlight: 64, contestants: transactors },
    ],
  },
  {
    name: 'writes',
    encoding: 'string',
    size: 'empty',
    measurements: [
      { operation: 'put', inFlight: 1, contestants: [...readers, 'lmdb-blocking', inlineName] },
      { operation: 'put', inFlight: 64, contestants: [...transactors, 'classic-level-group'] },
    ],
  },
  {
    name: 'ycsb',
    encoding: 'string',
    size: 'ycsb',
    // The order that YCSB advises: the workloads that insert come last.
    measurements: (['a', 'b', 'c', 'f', 'd', 'e'] as const).map((operation) => {
      const contestants = [...always, 'lmdb-blocking', 'classic-level-group'];
      return { operation, inFlight: 64, contestants };
    }),
  },
  { name: 'buffers', encoding: 'buffer', size: 'cached', measurements: allReads },
];

/** `asked` names workloads, or single measurements such as `large/get`. */
export function chooseWorkloads(asked: readonly string[]): DefaultsWorkload[] {
  const names = workloads.map(({ name }) => name);
  const singles = workloads.flatMap(({ name, measurements }) => {
    return measurements.map(({ operation }) => `${name}/${operation}`);
  });
  const usual = names.filter((name) => name !== 'buffers');
  const chosen = chosenOf([...new Set([...names, ...singles])], asked, usual);
  return workloads.flatMap((workload) => {
    const measurements = workload.measurements.filter(({ operation }) => {
      return chosen.includes(workload.name) || chosen.includes(`${workload.name}/${operation}`);
    });
    return measurements.length === 0 ? [] : { ...workload, measurements };
  });
}
