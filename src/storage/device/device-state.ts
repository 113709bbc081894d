/**
 * The state of a device, and its transitions. `step` is the whole machine; a test goes through
 * every state and event.
 *
 *   healthy      it holds all of its fragments
 *   degraded     it serves, but is full, refuses writes, or had damage
 *   rebuilding   it serves while its missing fragments are rebuilt
 *   failed       it is not used; a last resort for reads
 *
 *   event          healthy        degraded           rebuilding        failed
 *   full           degraded       degraded           rebuilding, full  -
 *   room           -              healthy if full    rebuilding        -
 *   read-only      degraded       degraded           failed            -
 *   damage         degraded       -                  -                 -
 *   healed         -              healthy if damage  -                 -
 *   vanished       failed         failed             failed            failed
 *   hung           failed         failed             failed            -
 *   broken         failed         failed             failed            failed
 *   begin-rebuild  rebuilding     rebuilding         -                 -
 *   end-rebuild    -              -                  healthy/degraded  -
 *   returned       -              -                  -                 rebuilding if not broken
 */
import { unreachable } from '../../runtime/base/index.ts';

export type DeviceState =
  | { readonly kind: 'healthy' }
  | {
      readonly kind: 'degraded';
      readonly cause: 'full' | 'read-only' | 'damage';
      readonly why: string;
    }
  | { readonly kind: 'rebuilding'; readonly isFull: boolean; readonly why: string }
  | {
      readonly kind: 'failed';
      readonly cause: 'vanished' | 'hung' | 'broken';
      readonly why: string;
    };

export type DeviceEvent =
  | {
      readonly kind:
        | 'full'
        | 'read-only'
        | 'damage'
        | 'vanished'
        | 'hung'
        | 'broken'
        | 'begin-rebuild'
        | 'returned';
      readonly why: string;
    }
  | { readonly kind: 'room' | 'healed' | 'end-rebuild' };

export const healthy: DeviceState = { kind: 'healthy' };

/** The state after an event; the same object when nothing changes. */
export function step(state: DeviceState, event: DeviceEvent): DeviceState {
  switch (event.kind) {
    case 'full':
      if (state.kind === 'failed') return state;
      if (state.kind === 'rebuilding') return state.isFull ? state : { ...state, isFull: true };
      return degraded(state, 'full', event.why);
    case 'room':
      if (state.kind === 'rebuilding' && state.isFull) return { ...state, isFull: false };
      return state.kind === 'degraded' && state.cause === 'full' ? healthy : state;
    case 'read-only':
      if (state.kind === 'failed') return state;
      if (state.kind === 'rebuilding') return { kind: 'failed', cause: 'broken', why: event.why };
      return degraded(state, 'read-only', event.why);
    case 'damage':
      return state.kind === 'healthy'
        ? { kind: 'degraded', cause: 'damage', why: event.why }
        : state;
    case 'healed':
      return state.kind === 'degraded' && state.cause === 'damage' ? healthy : state;
    case 'vanished':
      return failed(state, 'vanished', event.why);
    case 'hung':
      return state.kind === 'failed' ? state : { kind: 'failed', cause: 'hung', why: event.why };
    case 'broken':
      if (state.kind === 'failed' && state.cause === 'broken') return state;
      return failed(state, 'broken', event.why);
    case 'begin-rebuild':
      return beginRebuild(state, event.why);
    case 'end-rebuild':
      if (state.kind !== 'rebuilding') return state;
      return state.isFull ? { kind: 'degraded', cause: 'full', why: state.why } : healthy;
    case 'returned':
      return state.kind === 'failed' && state.cause !== 'broken'
        ? { kind: 'rebuilding', isFull: false, why: event.why }
        : state;
    default:
      return unreachable(event);
  }
}

function degraded(state: DeviceState, cause: 'full' | 'read-only', why: string): DeviceState {
  const isSame = state.kind === 'degraded' && state.cause === cause;
  return isSame ? state : { kind: 'degraded', cause, why };
}

/** The newest reason wins: it describes the folder's current content. */
function failed(state: DeviceState, cause: 'vanished' | 'broken', why: string): DeviceState {
  const isSame = state.kind === 'failed' && state.cause === cause && state.why === why;
  return isSame ? state : { kind: 'failed', cause, why };
}

function beginRebuild(state: DeviceState, why: string): DeviceState {
  if (state.kind === 'healthy') return { kind: 'rebuilding', isFull: false, why };
  if (state.kind !== 'degraded') return state;
  return { kind: 'rebuilding', isFull: state.cause === 'full', why };
}

/** True when fragments may be appended. */
export function isWritable(state: DeviceState): boolean {
  switch (state.kind) {
    case 'healthy':
      return true;
    case 'degraded':
      return state.cause === 'damage';
    case 'rebuilding':
      return !state.isFull;
    case 'failed':
      return false;
  }
}

/** True when it accepts no fragments until there is room again. */
export function isFull(state: DeviceState): boolean {
  return state.kind === 'rebuilding'
    ? state.isFull
    : state.kind === 'degraded' && state.cause === 'full';
}

/** True when compaction may copy: also on a full device, where it makes room. */
export function takesCopies(state: DeviceState): boolean {
  return state.kind !== 'failed' && !(state.kind === 'degraded' && state.cause === 'read-only');
}

/** Preference for reads, lower first; a failed device is tried last. */
export function readRank(state: DeviceState): number {
  return state.kind === 'failed' ? 1 : 0;
}

/** Why it is not healthy; empty when it is. */
export function whyOf(state: DeviceState): string {
  return state.kind === 'healthy' ? '' : state.why;
}
