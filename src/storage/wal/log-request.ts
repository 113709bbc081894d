/** The rare requests to the log that its writer answers, wherever its loop runs. */
import { defect } from '../../runtime/base/index.js';
import { isTransient } from '../../runtime/io/index.js';
import type { LogWriter } from './log-writer.js';

/** Reaction to an error of a request: retry, refuse, or end the log. */
export function afterError(task: string, error: unknown): 'repeat' | 'refuse' | 'end' {
  if (task === 'status') return 'refuse';
  return isTransient(error) && task !== 'stop' ? 'repeat' : 'end';
}

/** Throws THEMIS_ASSERTION for an unknown request, and the writer's errors. */
export function answerRequest(writer: LogWriter, task: string, argument: unknown): unknown {
  switch (task) {
    case 'truncate': {
      const { stream, index } = argument as { stream: number; index: number };
      writer.truncate(stream, index);
      return null;
    }
    case 'drop-history':
      writer.dropHistory();
      return null;
    case 'seal-segment':
      writer.sealSegment();
      return null;
    case 'hold-history':
      writer.holdHistory(...(argument as [stream: number, bytes: number]));
      return null;
    case 'restart':
      writer.restartStream((argument as { stream: number }).stream);
      return null;
    case 'sync':
      writer.sync();
      return null;
    case 'make-room':
      writer.makeRoom();
      return null;
    case 'promise-ceiling': {
      const { ballotCeiling } = argument as { ballotCeiling: number };
      return writer.raiseBallotCeiling(ballotCeiling);
    }
    case 'status':
      return writer.status();
    default:
      throw defect(`unknown request ${task}`);
  }
}
