/** Errors that end writes which were waiting for their log. */
import { ThemisError } from '../../runtime/base/index.js';

export function leadershipLost(): ThemisError {
  return new ThemisError('THEMIS_NOT_LEADER', 'Leadership was lost; nothing was written.');
}

export function outcomeOpen(): ThemisError {
  const message = 'The leader of the shard was lost before it answered; the write may or may not ';
  return new ThemisError('THEMIS_OUTCOME_UNKNOWN', `${message}survive. Read it, then write again.`);
}

export function waitsForSpace(): ThemisError {
  const message =
    'The disk filled up before the write was in the log. It takes effect if space is freed while ' +
    'the store is open; read it then.';
  return new ThemisError('THEMIS_OUTCOME_UNKNOWN', message);
}

export function noSpaceForLog(): ThemisError {
  const message = 'An earlier write waits for disk space; free some, then try again.';
  return new ThemisError('THEMIS_DISK_FULL', message);
}
