/** Removes the keys of users from an event, for an erasure. */
import type { ThemisEvent } from '../base/index.ts';

/** Events whose message can name a key or a range, itself or through an error. */
const namingKeys: ReadonlySet<string> = new Set([
  'archive lacks value',
  'archive value mended',
  'clear interrupted',
  'keys cleared',
  'ranges awaited',
  'ranges discarded',
  'ranges lost',
  'replicas differ',
  'stale key fixed',
  'value unreadable',
  'work failed',
]);

const keyDetails: readonly string[] = ['key', 'from', 'to'];

export function withoutKeys(event: ThemisEvent): ThemisEvent {
  if (!namingKeys.has(event.event)) return event;
  const kept = Object.entries(event.details).filter(([name]) => !keyDetails.includes(name));
  const message = 'An erasure has removed this message, which could name keys.';
  return { ...event, message, details: Object.fromEntries(kept) };
}
