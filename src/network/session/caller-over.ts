/** The calling end of a session. */

import { EventLoopHold, type EventLoopHoldDeps, type FramePort } from '../../runtime/io/index.js';
import { Caller, type CallerDeps } from '../frames/index.js';

/** Calls over a connection; the process stays alive until they are answered. */
export function callerOver(
  port: FramePort,
  loop: Pick<EventLoopHoldDeps, 'timers' | 'hold'>,
  releaseIn?: CallerDeps['releaseIn'],
): Caller {
  const isAsked = (): boolean => caller.openCalls > 0;
  const hold = new EventLoopHold({ ...loop, isAsked });
  const caller = new Caller(port, { timers: loop.timers, keep: () => hold.keep(), releaseIn });
  return caller;
}
