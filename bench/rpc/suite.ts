/**
 * Suite `rpc`: calls without a store behind them. `unary` loads the server with h2load, beside the
 * server of grpc-js; `session` sends frames over one call and counts both ends.
 */
import {
  entryUrl,
  hasLoadGenerator,
  type Row,
  rowsOf,
  runInTurns,
  runIsolated,
  type Sample,
} from '../harness/index.js';
import { type RpcRun, servers } from './run.js';

export interface RpcSuiteOptions {
  /** An existing folder; the suite removes its files afterwards. */
  readonly folder: string;
  /** Names of workloads; empty is all. */
  readonly workloads: readonly string[];
  readonly rounds: number;
  readonly inFlight: readonly number[];
  readonly valueBytes: number;
  readonly calls: number;
  readonly progress: (line: string) => void;
}

export async function runRpcSuite(
  options: RpcSuiteOptions,
): Promise<{ readonly rows: Row[]; readonly notes: string[] }> {
  const { folder, workloads, rounds, valueBytes, calls, progress } = options;
  const notes: string[] = [];
  const rows: Row[] = [];
  for (const kind of ['unary', 'session'] as const) {
    if (workloads.length > 0 && !workloads.includes(kind)) continue;
    if (kind === 'unary' && !hasLoadGenerator()) {
      notes.push('unary needs h2load: install nghttp2-client');
      continue;
    }
    const served = kind === 'unary' ? servers : servers.slice(0, 1);
    for (const inFlight of options.inFlight) {
      const contestants = served.map((server) => ({
        name: server,
        run: () => {
          progress(`rpc: ${kind}, ${inFlight} in flight, ${server}`);
          return runOne({ kind, server, folder, inFlight, valueBytes, calls });
        },
      }));
      const samples = await runInTurns(contestants, { rounds });
      const parameters = { inFlight, valueBytes };
      const [subject] = servers;
      rows.push(
        ...rowsOf({ workload: kind, parameters, samples, durability: () => 'none', subject }),
      );
    }
  }
  return { rows, notes };
}

async function runOne(request: RpcRun): Promise<Sample> {
  const name = `rpc ${request.kind} ${request.server}`;
  return (await runIsolated({ entry: entryUrl('../rpc/child.js'), request, name })) as Sample;
}
