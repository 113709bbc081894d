/**
 * The order of the folders of src, as data. A folder imports only from lines above its own;
 * folders on one line never import each other; types count. docs/DEVELOPMENT.md prints the table.
 */
export interface Layer {
  readonly folder: string;
  readonly what: string;
}

/** Line 0 first. A folder that does not exist yet keeps its place. */
export const layers: readonly (readonly Layer[])[] = [
  [{ folder: 'base', what: 'vocabulary without I/O: errors, assertions, bytes, units' }],
  [{ folder: 'config', what: 'every limit, and the options of the public API' }],
  [
    { folder: 'io', what: 'side effects behind interfaces: files, clock, timers, random numbers' },
    { folder: 'telemetry', what: 'instruments only: counter, gauge, histogram' },
  ],
  [
    { folder: 'kernel', what: 'arithmetic over bytes: portable TypeScript, addon, loader' },
    { folder: 'frames', what: 'calls over a connection that carries frames' },
    { folder: 'resilience', what: 'deadline, retry budget, breaker, limit of load' },
    { folder: 'security', what: 'certificates, identities of peers, who may do what' },
    { folder: 'checker', what: 'checkers of histories: linearizability, isolation, watches' },
    { folder: 'events', what: 'rare things that happened, for logs and operators' },
    { folder: 'slo', what: 'sliding windows, objectives, error budgets, capacity' },
    { folder: 'pool', what: 'threads, and the typed protocol with their workers' },
  ],
  [
    { folder: 'wal', what: 'segments, records, group commit, recovery, snapshots' },
    { folder: 'device', what: 'fragments on devices: volumes, index, scrub' },
    { folder: 'discovery', what: 'where nodes are, and which one is asked' },
  ],
  [{ folder: 'consensus', what: 'the replicated log: a pure step function and its driver' }],
  [{ folder: 'state', what: 'user data: versioned records, applied from the log' }],
  [
    { folder: 'metadata', what: 'what a cluster knows of itself: nodes, shards, slots' },
    { folder: 'blob', what: 'large values on devices: write, read, scrub, repair' },
  ],
  [
    { folder: 'transaction', what: 'serializable transactions within a shard' },
    { folder: 'saga', what: 'steps with compensations, resumed after a crash' },
  ],
  [{ folder: 'fencing', what: 'leases: tokens, queues of waiters, the check inside a write' }],
  [{ folder: 'shard', what: 'what every store offers: interfaces, operations, cursors, status' }],
  [
    { folder: 'store', what: 'one log and its state, with their threads, folder and metrics' },
    { folder: 'router', what: 'slot map, leaders, retries, scans over shards' },
    { folder: 'session', what: 'shards and stores over a connection, both ends' },
  ],
  [
    { folder: 'node', what: 'one node: its folder, its log, its replicas and large values' },
    { folder: 'recovery', what: 'backups of a store that is in use' },
    { folder: 'rpc', what: 'the gRPC edge' },
    { folder: 'level', what: 'the interface of Level over a store: options, hooks, iterators' },
  ],
  [{ folder: 'cluster', what: 'handshake, gossip, directory, slot moves' }],
  [
    {
      folder: 'engine',
      what: 'the public classes: open, Themis, sublevel, transaction, watch, restore',
    },
  ],
  [{ folder: 'console', what: 'pages for operators: the console and the admin API' }],
  [
    { folder: 'client', what: 'connect: the store of a cluster of nodes' },
    { folder: 'server', what: 'the process of a node: sockets, certificates, handlers' },
  ],
  [{ folder: 'chaos', what: 'workloads and faults on a cluster of processes' }],
  [{ folder: 'admin', what: 'command line, HTTP API' }],
];

/** The name under which src/index.ts takes part in the order: below everything. */
export const rootFolder = 'index.ts';

/** Narrower than the order: imports that the lines would allow and the design does not. */
export const forbidden: readonly { readonly from: string; readonly to: string }[] = [
  { from: 'consensus', to: 'wal' }, // It declares the log that it consumes; others connect them.
  { from: 'cluster', to: 'rpc' }, // Its nodes also run in embedded stores, without gRPC.
  { from: 'engine', to: 'security' }, // An embedded store has no peers.
  { from: 'level', to: 'security' },
];

/** Folders of src that a thread entry may name; store wires what runs in a thread, too. */
export const workersMayImport: readonly string[] = [
  'base',
  'config',
  'io',
  'telemetry',
  'kernel',
  'pool',
  'wal',
  'device',
  'state',
  'blob',
  'store',
];

/** The line of a folder, or -1 for a folder that the order does not know. */
export function rankOf(folder: string): number {
  if (folder === rootFolder) return layers.length - 1;
  return layers.findIndex((line) => line.some((layer) => layer.folder === folder));
}

/** The map for docs/DEVELOPMENT.md: only folders that exist, in the order of the lines. */
export function printLayerMap(exists: (folder: string) => boolean): string {
  const rows: string[] = [];
  layers.forEach((line, rank) => {
    line
      .filter((layer) => exists(layer.folder))
      .forEach((layer, position) => {
        const number = position === 0 ? String(rank).padStart(2) : '  ';
        rows.push(`${number}  ${layer.folder.padEnd(12)} ${layer.what}`);
      });
  });
  return rows.join('\n');
}
