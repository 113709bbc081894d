/** The entry of a process that holds the store of one contestant for all windows of a workload. */
import { setTimeout } from 'node:timers/promises';
import { must } from '../../src/runtime/base/index.ts';
import { Span, serveIsolated } from '../harness/index.ts';
import { loadSubject, type SubjectOptions, warmSubject } from './load.ts';
import { type OperationName, operations, type Subject, type Window } from './operations.ts';

export type DefaultsRequest =
  | ({ readonly kind: 'load' } & SubjectOptions)
  | { readonly kind: 'warm' }
  | ({ readonly kind: 'measure'; readonly operation: OperationName } & Window);

const [calmMs, calmShare, calmMsMax] = [50, 0.2, 2_000];

/** Waits, for a limited time, until the store's compactions leave the cores to the next one. */
async function untilCalm(): Promise<void> {
  for (let waitedMs = 0; waitedMs < calmMsMax; waitedMs += calmMs) {
    const span = new Span();
    span.start();
    await setTimeout(calmMs);
    if (span.result().cpuMs < calmShare * calmMs) return;
  }
}

let loaded: Subject | undefined;

serveIsolated(async (message) => {
  const request = message as DefaultsRequest;
  if (request.kind === 'load') {
    loaded = await loadSubject(request);
    return null;
  }
  const subject = must(loaded, 'the store is loaded first');
  if (request.kind === 'warm') return warmSubject(subject).then(untilCalm);
  const { puts } = subject;
  const sample = await operations[request.operation](subject, request);
  // Writes that are still being applied would slow the next contestant.
  await subject.peer.settle();
  if (subject.puts > puts) await untilCalm();
  return sample;
});
