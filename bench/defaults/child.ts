/** The entry of a process that holds the store of one contestant for all windows of a workload. */
import { must } from '../../src/runtime/base/index.js';
import { serveIsolated } from '../harness/index.js';
import { loadSubject, type SubjectOptions, warmSubject } from './load.js';
import { type OperationName, operations, type Subject, type Window } from './operations.js';

export type DefaultsRequest =
  | ({ readonly kind: 'load' } & SubjectOptions)
  | { readonly kind: 'warm' }
  | ({ readonly kind: 'measure'; readonly operation: OperationName } & Window);

let loaded: Subject | undefined;

serveIsolated(async (message) => {
  const request = message as DefaultsRequest;
  if (request.kind === 'load') {
    loaded = await loadSubject(request);
    return null;
  }
  const subject = must(loaded, 'the store is loaded first');
  if (request.kind === 'warm') return warmSubject(subject);
  const sample = await operations[request.operation](subject, request);
  // Writes that are still being applied would slow the next contestant.
  await subject.peer.settle();
  return sample;
});
