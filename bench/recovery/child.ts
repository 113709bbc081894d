/** The entry of a process that fills one folder or restarts on one. */
import { serveIsolated } from '../harness/index.ts';
import { type ClusterRun, runOnCluster } from './cluster-run.ts';
import { type FillRun, fill, type RestartRun, restart } from './run.ts';

serveIsolated((request, progress) => {
  const cluster = request as ClusterRun;
  if (['metadata', 'transactions'].includes(cluster.what)) return runOnCluster(cluster);
  const run = request as FillRun | RestartRun;
  return run.kind === 'fill' ? fill(run, progress) : restart(run);
});
