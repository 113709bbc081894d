/** Nodes with mutual TLS: puts that arrive at a fixed rate, and new connections. */
import path from 'node:path';
import { rowsOf, runInTurns, type SuiteResult, timingOf } from '../harness/index.ts';
import { writeCertificates } from './certificates.ts';
import { type ClusterOptions, majority } from './options.ts';
import { pidsOf } from './processes.ts';
import { runInChild } from './run-in-child.ts';
import type { HandshakeRun, PacedRun } from './secure-run.ts';
import { startNodes } from './themis-members.ts';

const layouts = {
  secure: { count: 3, atOnce: 30, times: 20, durability: majority },
  'secure-one': { count: 1, atOnce: 1, times: 20, durability: 'sync' },
} as const;

export async function measureSecure(options: ClusterOptions, { rows }: SuiteResult): Promise<void> {
  const { folder, valueBytes, rates } = options;
  const certificates = path.join(folder, 'certificates');
  writeCertificates(certificates);
  for (const workload of options.workloads as (keyof typeof layouts)[]) {
    const { count, atOnce, times, durability } = layouts[workload];
    options.progress(`cluster: ${workload}, ${rates.client} puts a second, and handshakes`);
    const nodes = await startNodes(path.join(folder, workload), count, { certificates });
    const place = { nodes: nodes.addresses, certificates, servers: pidsOf(nodes.processes) };
    const measure = async (name: string, request: PacedRun | HandshakeRun): Promise<void> => {
      const samples = await runInTurns([{ name, run: () => runInChild(request, name) }], options);
      const isPaced = 'putsPerSecond' in request;
      const parameters = { inFlight: isPaced ? 0 : atOnce, bytes: valueBytes };
      rows.push(
        ...rowsOf({ workload, parameters, samples, durability: isPaced ? durability : '-' }),
      );
    };
    try {
      const paced = { ...timingOf(options), valueBytes, putsPerSecond: rates.client };
      await measure('themis client', { ...place, ...paced });
      await measure('handshakes', { ...place, atOnce, times, isClient: false });
      if (atOnce > 1) continue;
      await measure('resumed', { ...place, atOnce, times, isClient: false, resumes: true });
      await measure('connect', { ...place, atOnce, times, isClient: true });
    } finally {
      await nodes.close();
    }
  }
}
