/**
 * Breakpoints mark the short windows of a protocol. `themis chaos` subscribes to them, and keeps a
 * window open until other calls and a fault have met it (as etcd's failpoints do). A breakpoint
 * only delays a step that a slow link or disk can delay, too.
 */
import { channel } from 'node:diagnostics_channel';

export type Breakpoint =
  | 'split: copied'
  | 'split: closed'
  | 'split: published'
  | 'members: before promote'
  | 'members: before remove'
  | 'commit: prepared'
  | 'commit: decided'
  | 'commit: recovery';

/** A subscriber pauses the step by setting `released`. */
export interface BreakpointHit {
  readonly point: Breakpoint;
  released: Promise<void> | null;
}

export const reachedBreakpoints = channel('themis:hold');

/** Null unless the step must wait, so that a step without a breakpoint stays within its tick. */
export function breakAt(point: Breakpoint): Promise<void> | null {
  if (!reachedBreakpoints.hasSubscribers) return null;
  const request: BreakpointHit = { point, released: null };
  reachedBreakpoints.publish(request);
  return request.released;
}
