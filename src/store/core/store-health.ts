/** Collects the findings of the parts of a store for its verdict. */
import type { ThemisError } from '../../runtime/base/index.js';
import { whyNoThreads } from '../../runtime/io/index.js';
import { spaceLevels } from '../../storage/wal/index.js';
import { caveatsOf, type Health, judge, neverSurveyed } from '../contract/index.js';

import type { StoreDeps } from './store-deps.js';

/** `failure`: the error that ended the log or the state, or null. */
export function healthOf(deps: StoreDeps, failure: ThemisError | null): Health {
  const findings: string[] = [];
  if (failure !== null) findings.push(failure.message);
  const threads = whyNoThreads();
  if (threads !== null) findings.push(threads);
  const { interruption } = deps.state;
  if (interruption !== null) findings.push(interruption.message);
  const checkpoint = deps.checkpoint.failure;
  if (checkpoint !== null) findings.push(`The last snapshot failed: ${checkpoint.message}`);
  const isFull = deps.observation.spaceLevel > spaceLevels.ok;
  if (isFull)
    findings.push('The drive is full, and puts are refused. Delete entries, or free space.');
  const { lastRebuild, recovery, kernel } = deps.observation.status();
  if (lastRebuild) findings.push(`The state was rebuilt: ${lastRebuild.why.replace(/\.?$/, '.')}`);
  findings.push(...deps.audit.findings, ...recovery.damages, ...deps.observation.archive.findings);
  const { devices, reports: values, garbageFailure } = deps.blobs;
  if (garbageFailure !== null) {
    findings.push(`Deleted values still take space on the devices: ${garbageFailure.message}`);
  }
  const caveats = caveatsOf(kernel.name, 'This store');
  if (deps.blobs.isReadOnly === true && values.length > 0) caveats.push(neverSurveyed);
  const isFailed = failure !== null || isFull;
  return judge({
    kind: 'single',
    isFailed,
    findings,
    caveats,
    devices,
    values,
    audit: deps.audit.progress,
  });
}
