/**
 * Suite `rpc`: calls without a store behind them. `unary` loads the server with h2load, beside the
 * server of grpc-js; `session` sends frames over one call and counts both ends.
 */
import {
  chosenOf,
  emptyResult,
  entryUrl,
  hasLoadGenerator,
  rowsOf,
  runInTurns,
  runIsolated,
  type Sample,
  type SuiteOptions,
  type SuiteResult,
} from '../harness/index.ts';
import { type RpcRun, servers } from './run.ts';

export interface RpcSuiteOptions extends SuiteOptions {
  readonly inFlight: readonly number[];
  readonly valueBytes: number;
  readonly calls: number;
}

export async function runRpcSuite(options: RpcSuiteOptions): Promise<SuiteResult> {
  const { folder, valueBytes, calls } = options;
  const result = emptyResult();
  for (const kind of chosenOf(['unary', 'session'], options.workloads)) {
    if (kind === 'unary' && !hasLoadGenerator()) {
      result.notes.push('unary needs h2load: install nghttp2-client');
      continue;
    }
    const served = kind === 'unary' ? servers : servers.slice(0, 1);
    for (const inFlight of options.inFlight) {
      const contestants = served.map((server) => ({
        name: server,
        run: () => {
          options.progress(`rpc: ${kind}, ${inFlight} in flight, ${server}`);
          const request: RpcRun = { kind, server, folder, inFlight, valueBytes, calls };
          const entry = entryUrl('../rpc/child.ts');
          return runIsolated<Sample>({ entry, request, name: `rpc ${kind} ${server}` });
        },
      }));
      const samples = await runInTurns(contestants, options);
      const parameters = { inFlight, valueBytes };
      result.rows.push(...rowsOf({ workload: kind, parameters, samples, durability: 'none' }));
    }
  }
  return result;
}
