/** The error that sends a router to another node. */
import { ThemisError } from '../../runtime/base/index.js';

export function notLeader(leader: number | null): ThemisError {
  const who = leader === null ? 'nobody is known to' : `node ${leader} does`;
  const message = `This replica does not lead its group; ${who}.`;
  return new ThemisError('THEMIS_NOT_LEADER', message, undefined, { leader: leader ?? undefined });
}
