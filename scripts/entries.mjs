/** The entries of the bundle: the path of each below `dist/bundle`, and its source. */
export const folder = 'dist/bundle';

/** `themis-engine`, and `themis-engine/<name>`. */
export const libraries = {
  index: 'src/index.ts',
  files: 'src/modules/files/index.ts',
  keyv: 'src/modules/keyv/index.ts',
  queue: 'src/modules/queue/index.ts',
  session: 'src/modules/session/index.ts',
  tus: 'src/modules/tus/index.ts',
};

export const command = 'admin/cli/main';

export const pools = ['compute', 'device', 'preparation'];

/** Each is bundled alone, into one file. */
export const threads = [...pools, 'archive', 'log', 'state'];

const benchmarks = [
  'main',
  'blob/child',
  'blob/compute-thread',
  'check/wake-up-thread',
  'cluster/child',
  'cluster/neighbour-child',
  'cluster/node-child',
  'consensus/child',
  'cost/child',
  'defaults/child',
  'erasure/coding-thread',
  'erasure/node-child',
  'kv/child',
  'metering/child',
  'recovery/child',
  'rpc/child',
  'size/child',
  'soak/child',
  'txn/child',
  'wal/themis-log-thread',
];

/** These share chunks, so that a process never has two copies of the engine. */
export const programs = {
  ...libraries,
  [command]: 'src/tools/cli/main.ts',
  // This thread runs a whole store.
  'workers/owner': 'workers/owner.ts',
  ...Object.fromEntries(benchmarks.map((name) => [`bench/${name}`, `bench/${name}.ts`])),
};
