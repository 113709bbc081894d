/** The rare requests to the log that its writer answers, wherever its loop runs. */
import { defect } from '../../runtime/base/index.js';
import { isTransient } from '../../runtime/io/index.js';
import type { LogWriter } from './log-writer.js';

const requests = [
  'dropHistory',
  'retainHistory',
  'trimHistory',
  'makeRoom',
  'raiseInSuperblock',
  'rest',
  'restartStream',
  'sealSegment',
  'status',
  'sync',
  'truncate',
  'usage',
] as const;

/** A request names a method of the writer, and its argument lists that method's arguments. */
export type LogRequest = (typeof requests)[number];

/** Reaction to an error of a request: retry, refuse, or end the log. */
export function afterError(task: string, error: unknown): 'repeat' | 'refuse' | 'end' {
  if (task === 'status' || task === 'usage') return 'refuse';
  return isTransient(error) && task !== 'stop' ? 'repeat' : 'end';
}

/** Throws THEMIS_ASSERTION for an unknown request, and the writer's errors. */
export function answerRequest(writer: LogWriter, task: string, argument: unknown): unknown {
  const method = requests.find((name) => name === task);
  if (method === undefined) throw defect(`unknown request ${task}`);
  return Reflect.apply(writer[method], writer, (argument ?? []) as unknown[]) ?? null;
}
