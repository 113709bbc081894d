/** Checks that the history of a simulation's clients is linearizable. */
import { checkLinearizability } from '../linearizability/check.js';
import { operationsOf } from '../linearizability/history.js';
import type { HistoryRecorder } from '../linearizability/history-recorder.js';
import {
  type KeyValueInput,
  type KeyValueOutput,
  keyValueModel,
} from '../linearizability/key-value-model.js';

const checkSteps = 300_000;

/** Throws when there is none; returns the verdict, which may be that it is not known. */
export function checkHistory(recorder: HistoryRecorder<KeyValueInput, KeyValueOutput>): string {
  const operations = operationsOf(recorder.events());
  const verdict = checkLinearizability(keyValueModel, operations, { steps: checkSteps });
  if (verdict.kind === 'not-linearizable') throw new Error(`linearizability: ${verdict.text}`);
  return verdict.kind;
}
