/** Collects the findings of the parts of a store into one verdict. */
import type { ThemisError } from '../base/index.js';
import { blobFindings, caveatsOf, type Health } from '../shard/index.js';

import type { StoreDeps } from './store-deps.js';

/** `failure`: the error that ended the log or the state, or null. */
export function healthOf(deps: StoreDeps, failure: ThemisError | null): Health {
  const findings: string[] = [];
  if (failure !== null) findings.push(failure.message);
  const { interruption } = deps.state;
  if (interruption !== null) findings.push(interruption.message);
  const checkpoint = deps.checkpoint.failure;
  if (checkpoint !== null) findings.push(`The last snapshot failed: ${checkpoint.message}`);
  const { lastRebuild, recovery, kernel } = deps.observation.status();
  if (lastRebuild) findings.push(`The state was rebuilt: ${lastRebuild.why}`);
  findings.push(...recovery.damages);
  const { devices, reports: shards } = deps.blobs;
  findings.push(...blobFindings(deps.blobs));
  const isFailed = failure !== null || shards.some(({ status }) => status === 'FAILED');
  const running = findings.length === 0 ? 'healthy' : 'degraded';
  const caveats = caveatsOf(kernel.name, 'This store');
  return { verdict: isFailed ? 'failed' : running, findings, caveats, devices, shards };
}
