/**
 * The latency of lone calls to three nodes, beside PostgreSQL, Valkey and etcd with three processes
 * each. The first calls of each kind are reported apart, and many more warm it: until V8 has
 * compiled all of a path, the slowest calls wait for its compiler.
 */
import path from 'node:path';
import { rowsOf, runInTurns, type Sample, type SuiteResult } from '../harness/index.ts';
import { type ClientName, loadClient } from './accounts.ts';
import { startEtcdForClient } from './etcd-members.ts';
import { type LoneRun, loneCallNames } from './lone-run.ts';
import { type ClusterOptions, majority } from './options.ts';
import { type Primary, startPostgres, startValkey, versionOf } from './primaries.ts';
import { pidsOf } from './processes.ts';
import { startChild } from './run-in-child.ts';
import { startThemis } from './themis-members.ts';

/** In multiples of the first calls. The gets come first, and warm most of a write's path too. */
const shares = { warmReads: 100, warmWrites: 10, measured: 20 };
const primaries = [
  { name: 'PostgreSQL', program: 'postgres', client: 'pg', start: startPostgres },
  { name: 'Valkey', program: 'valkey-server', client: 'ioredis', start: startValkey },
] as const;

interface Side {
  readonly name: string;
  run(lone: LoneRun['lone'], calls: number): Promise<Sample | null>;
  close(): Promise<void>;
}

export async function measureLone(options: ClusterOptions, result: SuiteResult): Promise<void> {
  const { loneCalls, valueBytes } = options;
  const sides: Side[] = [];
  try {
    for await (const side of startSides(options, result)) sides.push(side);
    for (const call of loneCallNames) {
      options.progress(`cluster: lone ${call}`);
      const measure = async (workload: string, rounds: number, calls: number): Promise<void> => {
        const each = Math.ceil(calls / rounds);
        const turns = sides.map(({ name, run }) => ({ name, run: () => run(call, each) }));
        const all = [...(await runInTurns(turns, { rounds }))];
        const samples = new Map(all.map(([name, own]) => [name, own.flatMap((one) => one ?? [])]));
        const parameters = { inFlight: 1, bytes: valueBytes };
        result.rows.push(...rowsOf({ workload, parameters, samples, durability: majority }));
      };
      await measure(`first/${call}`, 1, loneCalls);
      const warm = call === 'get' || call === 'scan' ? shares.warmReads : shares.warmWrites;
      // All at once, since these calls are not measured.
      await Promise.all(sides.map(({ run }) => run(call, warm * loneCalls)));
      await measure(`lone/${call}`, options.rounds, shares.measured * loneCalls);
    }
  } finally {
    await Promise.all(sides.map((side) => side.close()));
  }
}

async function* startSides(options: ClusterOptions, result: SuiteResult): AsyncGenerator<Side> {
  const { folder, accounts: keys, valueBytes, seed } = options;
  const side = (
    name: string,
    client: ClientName | null,
    addresses: readonly string[],
    { processes, close }: Omit<Primary, 'address'>,
  ): Side => {
    const child = startChild(name);
    const shared = { client, addresses, servers: pidsOf(processes), keys, valueBytes, seed };
    return {
      name,
      run: (lone, calls) => child.ask({ ...shared, lone, calls }),
      close: () => child.kill().then(close),
    };
  };
  const nodes = await startThemis(path.join(folder, 'lone'), 3);
  yield side('themis client', null, nodes.addresses, nodes);
  if (options.peers.includes('none')) return;
  for (const { name, program, client, start } of primaries) {
    const [version, module] = [versionOf(program), await loadClient(client)];
    if (version === null || module === null) {
      result.notes.push(`${name} needs ${program} on the PATH, and npm run bench:peers`);
      continue;
    }
    Object.assign(result.versions, { [name]: version, [client]: module.version });
    const primary = await start(path.join(folder, program));
    yield side(name, client, [primary.address], primary);
  }
  const etcd = await startEtcdForClient(options, result, 3);
  if (etcd !== null) yield side('etcd', 'etcd3', [await etcd.leader()], etcd);
}
