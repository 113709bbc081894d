/** Selects events, of one node or of several. */
import { eventLevels, invalid, type ThemisEvent } from '../base/index.ts';
import { limits } from '../config/index.ts';
import { type EventQuery, isAtLeast } from './event.ts';

/** Returns a copy with only the known fields. Throws THEMIS_CONFIG_INVALID. */
export function checkEventQuery({ sinceMs, level, limit }: EventQuery): EventQuery {
  if (sinceMs !== undefined && !Number.isFinite(sinceMs)) {
    throw invalid('sinceMs must be a number of milliseconds since 1970.');
  }
  if (level !== undefined && !eventLevels.includes(level)) {
    throw invalid(`level must be one of ${eventLevels.join(', ')}.`);
  }
  if (limit !== undefined && !(Number.isSafeInteger(limit) && limit >= 1)) {
    throw invalid('limit must be a whole number from 1 on.');
  }
  return { sinceMs, level, limit };
}

/** Each node records these about itself, so equal texts are different events. */
const ownEvents = new Set([
  'address claimed',
  'connections refused',
  'disk full',
  'disk has room',
  'file repaired',
  'node failed',
  'stood still',
  'certificate replaced',
  'trust changed',
  'security problem',
  'repair requested',
  'job ended',
  'archive failing',
]);

/** Oldest first. An event that several nodes observed appears once, as the first recorded it. */
export function selectEvents(events: readonly ThemisEvent[], query: EventQuery): ThemisEvent[] {
  const { sinceMs = Number.NEGATIVE_INFINITY, level = 'info', limit } = query;
  const shown = new Map<string, { timeMs: number; nodes: Set<number | null> }>();
  const isFirst = ({ event, message, timeMs, node }: ThemisEvent): boolean => {
    if (ownEvents.has(event)) return true;
    const first = shown.get(message);
    const isNear = first !== undefined && timeMs - first.timeMs <= limits.eventsAlikeMs;
    const isEcho = isNear && !first.nodes.has(node);
    if (isEcho) first.nodes.add(node);
    else shown.set(message, { timeMs, nodes: new Set([node]) });
    return !isEcho;
  };
  const selected = events
    .filter((event) => isAtLeast(event.level, level))
    .sort((a, b) => a.timeMs - b.timeMs)
    .filter(isFirst)
    .filter(({ timeMs }) => timeMs >= sinceMs);
  const newest = limit === undefined ? selected : selected.slice(-limit);
  return newest.map((event) => ({ ...event, details: { ...event.details } }));
}
