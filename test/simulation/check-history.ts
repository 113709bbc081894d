/** Checks that the history of a simulation's clients is linearizable. */
import {
  type ClientRecorder,
  checkLinearizability,
  type KeyValueInput,
  type KeyValueOutput,
} from '../../src/tools/checker/index.ts';
import { operationsOf } from '../../src/tools/checker/linearizability/client-history.ts';

const checkSteps = 300_000;

/** Throws when there is none; returns the verdict, which may be that it is not known. */
export function checkHistory(recorder: ClientRecorder<KeyValueInput, KeyValueOutput>): string {
  const operations = operationsOf(recorder.events());
  const verdict = checkLinearizability(operations, checkSteps);
  if (verdict.kind === 'not-linearizable') throw new Error(`linearizability: ${verdict.text}`);
  return verdict.kind;
}
