/**
 * Hold points mark the short windows of a protocol. `themis chaos` subscribes to them, and keeps a
 * window open until other calls and a fault have met it (as etcd's failpoints do). A hold only
 * delays a step that a slow link or disk can delay, too.
 */
import { channel } from 'node:diagnostics_channel';

export type HoldPoint =
  | 'split: copied'
  | 'split: closed'
  | 'split: published'
  | 'members: before promote'
  | 'members: before remove'
  | 'commit: prepared'
  | 'commit: decided'
  | 'commit: recovery';

/** A subscriber holds the step by setting `released`. */
export interface HoldRequest {
  readonly point: HoldPoint;
  released: Promise<void> | null;
}

export const reachedHolds = channel('themis:hold');

/** Null unless the step must wait, so that a step without a hold stays within its tick. */
export function holdAt(point: HoldPoint): Promise<void> | null {
  if (!reachedHolds.hasSubscribers) return null;
  const request: HoldRequest = { point, released: null };
  reachedHolds.publish(request);
  return request.released;
}
