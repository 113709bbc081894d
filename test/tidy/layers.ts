/**
 * The order of the groups of src and of their folders, as data. A folder imports only from earlier
 * groups and from earlier lines of its own; folders on one line never import each other; types
 * count. docs/internals/DEVELOPMENT.md prints the table.
 */
export interface Layer {
  readonly folder: string;
  readonly what: string;
}

export interface Group {
  readonly name: string;
  readonly what: string;
  readonly lines: readonly (readonly Layer[])[];
}

export const groups: readonly Group[] = [
  {
    name: 'runtime',
    what: 'no database yet',
    lines: [
      [{ folder: 'base', what: 'vocabulary without I/O: errors, assertions, bytes, units' }],
      [{ folder: 'config', what: 'shared limits, and the options of the public API' }],
      [
        {
          folder: 'io',
          what: 'side effects behind interfaces: files, clock, timers, random numbers',
        },
        { folder: 'telemetry', what: 'instruments only: counter, gauge, histogram' },
        { folder: 'codec', what: 'values as bytes, for messages and records' },
      ],
      [
        { folder: 'kernel', what: 'arithmetic over bytes: portable TypeScript, addon, loader' },
        { folder: 'pool', what: 'threads, and the typed protocol with their workers' },
        { folder: 'events', what: 'rare things that happened, for logs and operators' },
        { folder: 'slo', what: 'sliding windows, objectives, error budgets, capacity' },
        { folder: 'background', what: 'one budget for all background work' },
      ],
    ],
  },
  {
    name: 'storage',
    what: 'bytes on one machine',
    lines: [
      [
        { folder: 'wal', what: 'segments, records, group commit, recovery, snapshots' },
        { folder: 'device', what: 'fragments on devices: volumes, index, scrub' },
      ],
      [{ folder: 'tables', what: "LevelDB's files: formats, audit, parity, linked snapshots" }],
      [{ folder: 'state', what: 'user data: versioned records, applied from the log' }],
      [{ folder: 'blob', what: 'large values on devices: write, read, scrub, repair' }],
    ],
  },
  {
    name: 'protocols',
    what: 'agreement between replicas, shards and callers',
    lines: [
      [{ folder: 'consensus', what: 'the replicated log: a pure step function and its driver' }],
      [{ folder: 'metadata', what: 'what a cluster knows of itself: nodes, shards, slots' }],
      [
        { folder: 'transaction', what: 'serializable transactions within a shard' },
        { folder: 'saga', what: 'steps with compensations, resumed after a crash' },
      ],
      [{ folder: 'leases', what: 'leases: tokens, queues of waiters, the check inside a write' }],
    ],
  },
  {
    name: 'store',
    what: 'one log and its state',
    lines: [
      [
        { folder: 'writes', what: 'operations, their limits and their order' },
        { folder: 'scans', what: 'pins and memory of open cursors' },
        { folder: 'watch', what: 'changes, read from the logs' },
      ],
      [{ folder: 'contract', what: 'what every store offers: interfaces and reports' }],
      [
        { folder: 'values', what: 'the choice between log and devices' },
        { folder: 'health', what: 'the verdict' },
      ],
      [{ folder: 'core', what: 'one log and its state, with their threads, folder and metrics' }],
      [{ folder: 'backup', what: 'backups of a store that is in use' }],
    ],
  },
  {
    name: 'network',
    what: 'calls between processes',
    lines: [
      [
        { folder: 'frames', what: 'calls over a connection that carries frames' },
        { folder: 'resilience', what: 'deadline, retry budget, breaker, limit of load' },
        { folder: 'security', what: 'certificates, identities of peers, who may do what' },
      ],
      [
        { folder: 'discovery', what: 'where nodes are, and which one is asked' },
        { folder: 'session', what: 'shards and stores over a connection, both ends' },
      ],
      [{ folder: 'rpc', what: 'the gRPC edge' }],
    ],
  },
  {
    name: 'cluster',
    what: 'many stores as one',
    lines: [
      [{ folder: 'router', what: 'slot map, leaders, retries, scans over shards' }],
      [{ folder: 'replica', what: 'one node: its folder, its log, its replicas and large values' }],
      [{ folder: 'member', what: 'handshake, gossip, directory, slot moves' }],
    ],
  },
  {
    name: 'api',
    what: 'the code that users import',
    lines: [
      [{ folder: 'level', what: 'the interface of Level over a store: options, hooks, iterators' }],
      [
        {
          folder: 'database',
          what: 'the public classes: open, Themis, sublevel, transaction, watch, restore',
        },
      ],
      [
        { folder: 'client', what: 'connect: the store of a cluster of nodes' },
        {
          folder: 'server',
          what: 'the process of a node: sockets, certificates, handlers, admin API',
        },
      ],
    ],
  },
  {
    name: 'modules',
    what: 'layers over the public store',
    lines: [
      [{ folder: 'common', what: 'checks of names and options; values as CBOR' }],
      [
        { folder: 'collection', what: 'typed records with indexes' },
        { folder: 'queue', what: 'jobs and schedules' },
        { folder: 'session', what: 'the store of express-session and @fastify/session' },
        { folder: 'keyv', what: 'the adapter of Keyv' },
        { folder: 'files', what: 'named files, resumable uploads, answers over HTTP' },
      ],
      [{ folder: 'tus', what: 'the store and the locker of @tus/server' }],
    ],
  },
  {
    name: 'tools',
    what: 'programs; no other group imports them',
    lines: [
      [
        { folder: 'checker', what: 'checkers of histories: linearizability, isolation, watches' },
        { folder: 'console', what: 'pages for operators, and their web server' },
      ],
      [{ folder: 'chaos', what: 'workloads and faults on a cluster of processes' }],
      [{ folder: 'cli', what: 'the command line' }],
    ],
  },
];

/** The lines of all groups in order, with folders as `group/folder`. */
const order = groups.flatMap(({ name, lines }) =>
  lines.map((line) => line.map(({ folder }) => `${name}/${folder}`)),
);

/** The name under which src/index.ts takes part in the order: on the first line of tools. */
export const rootFolder = 'index.ts';

/** Narrower than the order: imports that the lines would allow and the design does not. */
export const forbidden: readonly { readonly from: string; readonly to: string }[] = [
  // Consensus declares the log that it consumes; others connect them.
  { from: 'protocols/consensus', to: 'storage/wal' },
  // Routers and sessions reach a store through its contract, and not through each other.
  { from: 'network/session', to: 'store/core' },
  { from: 'cluster/router', to: 'store/core' },
  { from: 'cluster/router', to: 'network/session' },
  // These also run in embedded stores, without gRPC.
  { from: 'cluster/router', to: 'network/rpc' },
  { from: 'cluster/replica', to: 'network/rpc' },
  { from: 'cluster/member', to: 'network/rpc' },
  { from: 'api/level', to: 'network/rpc' },
  // An embedded store has no peers.
  { from: 'api/database', to: 'network/security' },
  { from: 'api/level', to: 'network/security' },
];

/** Folders of src that a thread entry may name; store/core wires what runs in a thread, too. */
export const workersMayImport: readonly string[] = [
  'runtime/base',
  'runtime/config',
  'runtime/io',
  'runtime/telemetry',
  'runtime/kernel',
  'runtime/pool',
  'storage/wal',
  'storage/device',
  'storage/tables',
  'storage/state',
  'storage/blob',
  'store/core',
  'api/database',
];

/** The line of a `group/folder`, or -1 for a folder that the order does not know. */
export function rankOf(folder: string): number {
  if (folder === rootFolder) return order.findIndex(([first]) => first?.startsWith('tools/'));
  return order.findIndex((line) => line.includes(folder));
}

/**
 * The map for docs/internals/DEVELOPMENT.md: only groups and folders that exist, in their order.
 */
export function printLayerMap(exists: (folder: string) => boolean): string {
  const rows: string[] = [];
  for (const { name, what, lines } of groups.filter((group) => exists(group.name))) {
    rows.push(`${`${name}/`.padEnd(18)} ${what}`);
    lines.forEach((line, rank) => {
      line
        .filter((layer) => exists(`${name}/${layer.folder}`))
        .forEach((layer, position) => {
          const number = position === 0 ? String(rank + 1) : ' ';
          rows.push(`  ${number}  ${layer.folder.padEnd(13)} ${layer.what}`);
        });
    });
  }
  return rows.join('\n');
}
