/**
 * themis repair [key] and themis scrub: wait for a job of the repair engine, with a line of
 * progress, and say how it ended.
 *
 *   Repairing  ██████░░░░░░  34 of 120 values, 40 MiB of 150 MiB  87 MiB/s  1.3 s left
 */

import type { Themis } from '../../../api/database/index.ts';
import { countText, escapedLine, plural, untilAborted } from '../../../runtime/base/index.ts';
import type { RepairJob, RepairRequest } from '../../../storage/blob/index.ts';
import { startProgress } from '../text/progress.ts';
import { bytesText, durationText, throughputText } from '../text/units-text.ts';
import type { Answer, CliContext } from './command.ts';
import { exitCodes } from './exit-codes.ts';
import { namedKey, statOf } from './key-argument.ts';
import { withStore } from './with-store.ts';

interface RepairResult {
  readonly job: RepairJob;
  readonly durationMs: number;
}

/** On Ctrl-C it stops waiting and throws THEMIS_ABORTED; closing the store ends the job. */
export async function runRepair(
  context: CliContext,
  store: Themis,
  work: RepairRequest,
): Promise<RepairResult> {
  const label = work.kind === 'scrub' ? 'Verifying' : 'Repairing';
  const progress = startProgress(context.terminal, context.environment.clock, label);
  const onProgress = (job: RepairJob): void => {
    progress.update(ratioOf(job), () => progressText(job, progress.elapsedMs()));
  };
  try {
    const options = work.kind === 'key' ? { key: work.key, onProgress } : { onProgress };
    const running = work.kind === 'scrub' ? store.scrub(options) : store.repair(options);
    return { job: await untilAborted(context.signal, running), durationMs: progress.elapsedMs() };
  } finally {
    progress.clear();
  }
}

/** By bytes while it reads, then by values while it waits for repairs. */
function ratioOf(job: RepairJob): number {
  if (job.bytesTotal > 0 && job.bytes < job.bytesTotal) return job.bytes / job.bytesTotal;
  if (job.documentsScanned < job.documentsTotal) return job.documentsScanned / job.documentsTotal;
  const tried = job.documentsRepaired + job.documentsFailed;
  return tried + job.documentsLeft === 0 ? 0 : tried / (tried + job.documentsLeft);
}

function progressText(job: RepairJob, elapsedMs: number): string {
  const { documentsRepaired, documentsLeft, documentsScanned, documentsTotal } = job;
  const { bytes, bytesTotal, etaSeconds } = job;
  const parts: string[] = [];
  if (bytesTotal > 0) {
    parts.push(`${bytesText(bytes)} of ${bytesText(bytesTotal)}`);
    parts.push(throughputText(bytes, elapsedMs));
  } else if (documentsScanned < documentsTotal) {
    parts.push(`${countText(documentsScanned)} of ${countText(documentsTotal)} values`);
  }
  if (documentsRepaired + documentsLeft > 0) {
    parts.push(
      `${countText(documentsRepaired)} values made whole, ${countText(documentsLeft)} left`,
    );
  }
  if (etaSeconds !== null && etaSeconds > 0) parts.push(`${durationText(etaSeconds * 1000)} left`);
  return parts.length === 0 ? 'looking' : parts.join('  ');
}

/** The command's answer for a finished job. */
export function repairAnswer({ terminal }: CliContext, { job, durationMs }: RepairResult): Answer {
  const { good, bad } = terminal.style;
  const text = (job.success ? good : bad)(escapedLine(outcomeText(job, durationMs)));
  const exitCode = job.success ? exitCodes.ok : exitCodes.unhealthy;
  return { value: { ...job, durationMs }, text, exitCode };
}

function outcomeText(job: RepairJob, durationMs: number): string {
  const { documentsScanned, documentsRepaired, documentsFailed, bytes, errorMessage } = job;
  const values = plural(documentsScanned, 'large value');
  const took = durationText(durationMs);
  const read = job.isFullScan
    ? `read and verified ${values}, ${bytesText(bytes)}, in ${took} (${throughputText(bytes, durationMs)})`
    : `looked at ${values} in ${took}`;
  const repaired = `${plural(documentsRepaired, 'value')} made whole`;
  if (!job.success) {
    const failed = documentsFailed === 0 ? '' : `, ${plural(documentsFailed, 'value')} not`;
    return `${read}; ${repaired}${failed}: ${errorMessage ?? 'nobody knows why'}`;
  }
  if (documentsScanned === 0) return 'there are no large values';
  return documentsRepaired === 0 ? `${read}: all are whole` : `${read}: ${repaired}`;
}

export async function repair(context: CliContext): Promise<Answer> {
  const keyIn = context.words.length === 0 ? null : namedKey(context);
  const outcome = await withStore(context, async (store) => {
    if (keyIn === null) return runRepair(context, store, { kind: 'survey' });
    const named = await keyIn(store);
    const { large } = await statOf(store, named);
    return large === null ? null : runRepair(context, store, { kind: 'key', key: named.key });
  });
  if (outcome !== null) return repairAnswer(context, outcome);
  const text = 'nothing to repair: this value lies in the log and the state, not on devices';
  return { value: { key: context.words[0], large: null }, isLine: true, text };
}

export async function scrub(context: CliContext): Promise<Answer> {
  const run = (store: Themis) => runRepair(context, store, { kind: 'scrub' });
  return repairAnswer(context, await withStore(context, run));
}
