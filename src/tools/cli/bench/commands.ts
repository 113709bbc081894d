/** The command `themis bench`, as data. */
import { command } from '../common/define-command.ts';
import { exitCodes } from '../common/exit-codes.ts';
import type { Flag } from '../common/flag.ts';
import { secondsFlag } from '../common/shared-flags.ts';

/** A flag of the benchmarks, which check its value themselves. */
function benchFlag(key: string, placeholder: string, description: string): Flag {
  return { key, kind: 'text', placeholder, description };
}

const benchFlags: readonly Flag[] = [
  secondsFlag('how long one measurement takes'),
  benchFlag('rounds', 'n', 'how often each is repeated; figures are medians (default: 5, alone 3)'),
  benchFlag('workload', 'names', 'only these workloads of the suite, or parts of names in micro'),
  benchFlag('writers', 'counts', 'requests in flight, such as 1,64,256'),
  benchFlag('valueBytes', 'sizes', 'bytes of a value, such as 100,1024'),
  benchFlag('keys', 'n', 'how many keys, such as 500k'),
  {
    key: 'peers',
    kind: 'list',
    placeholder: 'names',
    description: 'other engines to measure: names, all, or none',
  },
  benchFlag('gigabytes', 'n', 'data of size and soak (default: 0.1)'),
  benchFlag('engines', 'names', 'of size: themis, themis-replicas, themis-node, classic-level'),
  benchFlag('overwrites', 'n', 'how often size writes every record again'),
  { key: 'sequential', kind: 'switch', description: 'size loads in key order' },
  { key: 'incompressible', kind: 'switch', description: 'records of size are random throughout' },
  { key: 'keep', kind: 'switch', description: 'size and soak keep and reuse stores in --dir' },
  benchFlag('minutes', 'n', 'length of soak (default: 10)'),
  benchFlag('rate', 'n', 'puts a second in soak, and as many gets (default: 2000)'),
  benchFlag('sync', 'mode', 'how the peer in C syncs: direct, dsync or fdatasync'),
  benchFlag('compare', 'report.json', 'an earlier report to compare with'),
  { key: 'quick', kind: 'switch', description: 'one short round: shows that it works' },
];

const suites = [
  ...['wal', 'kv', 'defaults', 'service', 'metering', 'blob', 'erasure', 'consensus', 'recovery'],
  ...['cost', 'size', 'soak', 'rpc', 'cluster', 'txn', 'micro', 'check', 'manual'],
];

export const benchCommand = command('bench', async () => (await import('./run.ts')).run, {
  summary: 'is it faster for my case? measures it beside others',
  about:
    'Alone it compares durable writes, reads and scans with classic-level, and with lmdb and ' +
    'better-sqlite3 where your project has them, in under two minutes; --value-bytes, --writers ' +
    'and --keys describe your case. A suite measures one part at length: wal is the log alone, ' +
    'kv the store with more workloads, blob large values, erasure their coding, consensus three ' +
    'replicas beside one voter, recovery a restart, cost a store that does little, size disk ' +
    'and open of gigabytes, soak a long load, defaults strings and JSON, rpc calls without a ' +
    'store, cluster three nodes beside etcd, txn transactions, micro the arithmetic, ' +
    'service indexes beside SQLite and jobs beside BullMQ, metering commits beside SQLite, ' +
    'check a short verdict on this machine, manual the rows of docs/BENCHMARKS.md in ' +
    'twenty minutes. Nothing else should run meanwhile.',
  arguments: [
    {
      name: 'suite',
      description: `${suites.slice(0, -1).join(', ')} or ${suites.at(-1)}`,
      isOptional: true,
      choices: ['overview', ...suites],
    },
  ],
  flags: benchFlags,
  examples: [
    { line: 'themis bench', what: 'the short answer' },
    { line: 'themis bench --value-bytes 2000 --writers 8', what: 'for values and load like yours' },
    { line: 'themis bench check', what: 'is this machine fast, and if not, why' },
    { line: 'themis bench kv --rounds 5', what: 'the store beside its peers' },
  ],
  exits: [exitCodes.unhealthy],
});
