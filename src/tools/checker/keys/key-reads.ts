/**
 * Compares reads of many keys with the history of their writes. A read may find a key as a write
 * left it, unless that write was refused, began after the read, or was certainly replaced before
 * the read. A write that a read shows has taken effect, in all its keys and for all later reads.
 *
 * The order of concurrent writes is left to the checkers of linearizability and isolation. In
 * return this check needs no search, so it can cover every key of a run.
 */

export type KeyExpiry =
  | { readonly kind: 'never' }
  | { readonly kind: 'at'; readonly expiresMs: number }
  | { readonly kind: 'after'; readonly ttlMs: number }
  /** An update keeps the expiry of another write of its key. */
  | { readonly kind: 'kept' };

/** A null value deletes the key. */
export type KeyChange = readonly [key: string, value: string | null, expiry: KeyExpiry];

/** A null value is absent. `expiresMs` is null for never, and missing if the call does not show it. */
export type KeySighting = readonly [key: string, value: string | null, expiresMs?: number | null];

/** A read of one point in time. */
export interface KeysRead {
  readonly kind: 'read';
  readonly call: string;
  readonly startMs: number;
  readonly endMs: number;
  readonly found: readonly KeySighting[];
}

/** Times are monotonic. A write without a later event of its `id` has an unknown outcome. */
export type KeyEvent =
  | KeysRead
  | {
      readonly kind: 'write';
      readonly id: string;
      readonly startMs: number;
      readonly changes: readonly KeyChange[];
    }
  | { readonly kind: 'done' | 'refused'; readonly id: string; readonly endMs: number };

/** The wall clock of the nodes is the machine's monotonic clock plus `offsetMs`, within `errorMs`. */
export interface NodesClock {
  readonly offsetMs: number;
  readonly errorMs: number;
}

/** A write takes effect between these times. `endMs` is Infinity while it may have had no effect. */
interface WritePeriod {
  readonly startMs: number;
  endMs: number;
}

interface WrittenState {
  readonly write: WritePeriod;
  readonly value: string | null;
  readonly expiry: KeyExpiry;
}

/** A TTL counts from the client's estimate of the nodes' clock, which may be off by a round trip. */
const estimateErrorMs = 5_000;
const unwritten: WrittenState = {
  write: { startMs: -Infinity, endMs: -Infinity },
  value: null,
  expiry: { kind: 'never' },
};
const shownStatesMax = 3;

/** One message for each key that a read has found in a state that the history does not allow. */
export function findWrongKeys(events: readonly KeyEvent[], clock: NodesClock): string[] {
  const states = statesByKey(events);
  const reads = events.filter((event) => event.kind === 'read').sort((a, b) => a.endMs - b.endMs);
  const wrong = new Map<string, string>();
  for (const read of reads) {
    const allowed = (key: string, shown: ReadonlySet<WritePeriod>) =>
      currentStates(states.get(key) ?? [unwritten], read, shown);
    const shown = new Set<WritePeriod>();
    for (const sighting of read.found) {
      const fitting = allowed(sighting[0], shown).filter((one) => fits(one, sighting, read, clock));
      const [first] = fitting;
      if (first && fitting.every(({ write }) => write === first.write)) shown.add(first.write);
    }
    for (const sighting of read.found) {
      const [key] = sighting;
      const current = allowed(key, shown);
      if (wrong.has(key) || current.some((one) => fits(one, sighting, read, clock))) continue;
      const expected = current.slice(-shownStatesMax).map(stateText).join(' or ');
      wrong.set(key, `${read.call} found ${key} ${sightingText(sighting)}; expected ${expected}`);
    }
    for (const write of shown) write.endMs = Math.min(write.endMs, read.endMs);
  }
  return [...wrong.values()];
}

/** Every key that a write has named, whatever its outcome. */
export function writtenKeys(events: readonly KeyEvent[]): string[] {
  const changes = events.flatMap((event) => (event.kind === 'write' ? event.changes : []));
  return [...new Set(changes.map(([key]) => key))];
}

function statesByKey(events: readonly KeyEvent[]): Map<string, WrittenState[]> {
  const endsMs = new Map<string, number>();
  const refused = new Set<string>();
  for (const event of events) {
    if (event.kind === 'done') endsMs.set(event.id, event.endMs);
    if (event.kind === 'refused') refused.add(event.id);
  }
  const states = new Map<string, WrittenState[]>();
  for (const event of events) {
    if (event.kind !== 'write' || refused.has(event.id)) continue;
    const write = { startMs: event.startMs, endMs: endsMs.get(event.id) ?? Infinity };
    const lastChanges = new Map(event.changes.map((change) => [change[0], change]));
    for (const [key, value, expiry] of lastChanges.values()) {
      states.getOrInsert(key, [unwritten]).push({ write, value, expiry });
    }
  }
  return new Map(Array.from(states, ([key, known]) => [key, withKeptExpiries(known)]));
}

/** Gives an update one state for each expiry that it may have kept. */
function withKeptExpiries(states: readonly WrittenState[]): WrittenState[] {
  const puts = states.filter(({ value, expiry }) => value !== null && expiry.kind !== 'kept');
  // The start of a TTL belongs to its put, so such an expiry stays `kept`, which allows any time.
  if (puts.some(({ expiry }) => expiry.kind === 'after')) return [...states];
  const expiries = [...new Map(puts.map(({ expiry }) => [expiryText(expiry), expiry])).values()];
  return states.flatMap((state) =>
    state.expiry.kind === 'kept' ? expiries.map((expiry) => ({ ...state, expiry })) : state,
  );
}

/** The states that may be the newest during the read, which shows the writes `shown`. */
function currentStates(
  states: readonly WrittenState[],
  read: KeysRead,
  shown: ReadonlySet<WritePeriod>,
): WrittenState[] {
  let replacedMs = -Infinity;
  for (const { write } of states) {
    const hasEffect = write.endMs < read.startMs || shown.has(write);
    if (hasEffect) replacedMs = Math.max(replacedMs, write.startMs);
  }
  return states.filter(({ write }) => write.endMs >= replacedMs && write.startMs <= read.endMs);
}

function fits(
  state: WrittenState,
  [, value, expiresMs]: KeySighting,
  read: KeysRead,
  clock: NodesClock,
): boolean {
  const { earliestMs, latestMs } = expiryBounds(state, clock);
  if (value === null) {
    return state.value === null || earliestMs <= read.endMs + clock.offsetMs + clock.errorMs;
  }
  const foundMs = expiresMs === undefined ? latestMs : (expiresMs ?? Infinity);
  const isOver = foundMs < read.startMs + clock.offsetMs - clock.errorMs;
  return value === state.value && earliestMs <= foundMs && foundMs <= latestMs && !isOver;
}

/** On the clock of the nodes; Infinity stands for never. */
function expiryBounds({ write, expiry }: WrittenState, { offsetMs, errorMs }: NodesClock) {
  switch (expiry.kind) {
    case 'never':
      return { earliestMs: Infinity, latestMs: Infinity };
    case 'at':
      return { earliestMs: expiry.expiresMs, latestMs: expiry.expiresMs };
    case 'kept':
      return { earliestMs: 0, latestMs: Infinity };
    case 'after': {
      const shiftMs = offsetMs + expiry.ttlMs;
      const slackMs = errorMs + estimateErrorMs;
      const latestMs = Math.min(write.endMs + shiftMs + slackMs, Number.MAX_VALUE);
      return { earliestMs: write.startMs + shiftMs - slackMs, latestMs };
    }
  }
}

function stateText({ value, expiry }: WrittenState): string {
  return value === null ? 'absent' : `"${value}"${expiryText(expiry)}`;
}

function expiryText(expiry: KeyExpiry): string {
  if (expiry.kind === 'at') return ` until ${expiry.expiresMs}`;
  return expiry.kind === 'after' ? ` for ${expiry.ttlMs} ms` : '';
}

function sightingText([, value, expiresMs]: KeySighting): string {
  if (value === null) return 'absent';
  if (expiresMs === undefined) return `as "${value}"`;
  return `as "${value}" ${expiresMs === null ? 'without expiry' : `until ${expiresMs}`}`;
}
