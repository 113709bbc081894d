/**
 * The states of a process with an archive. In each of them:
 *
 * 1. Whatever was shipped can be restored: a segment counts only while a base leads to it, an empty
 *    store writes its base as it opens, and a store that lacks shipped writes begins a branch.
 *    Only a person may choose between two continuations of one history (branches.ts).
 * 2. Only a container's successor fences a store that has unshipped writes (ownership.ts). An empty
 *    store opens only once it has seen its own base in the archive.
 * 3. History is deleted only after the archive's own retention, by its own age (timeline.ts).
 * 4. A time is restored as it was, or lies in a gap and is refused (timeline.ts). The writer
 *    that leaves or finds a gap counts it, and records an event.
 * 5. A state that ships nothing has a problem and an event, which name the cause.
 * 6. While the archive makes progress, writes are slowed to its rate (backpressure.ts).
 */
import { codeOf, type EventLevel } from '../../../runtime/base/index.ts';
import type { ArchiveStatus } from '../../contract/index.ts';

interface StateRule {
  readonly shown: ArchiveStatus['state'];
  /** Ticks until the next round. */
  readonly ticks: number;
  /** Whether it takes a cut each tick, and runs a last round before it stops. */
  readonly ships: boolean;
  /** Whether its lag may slow the writes of users. */
  readonly slows?: true;
  /** Recorded on entering the state, with the error. */
  readonly event?: readonly [EventLevel, string];
}

const rules = {
  /** The writer has no base for its newest segment yet. */
  starting: { shown: 'starting', ticks: 1, ships: true, slows: true },
  shipping: { shown: 'shipping', ticks: 1, ships: true, slows: true },
  /** One round has failed, as in a leader change. */
  retrying: { shown: 'failing', ticks: 1, ships: true, slows: true },
  failing: { shown: 'failing', ticks: 3, ships: true, event: ['warn', 'archive failing'] },
  /** No retry helps until an operator has acted. */
  refused: { shown: 'failing', ticks: 3, ships: false, event: ['error', 'archive failing'] },
  fenced: { shown: 'fenced', ticks: 5, ships: false, event: ['error', 'archive fenced'] },
  /** Another node leads. A round only reads the descriptor, to find wrong settings early. */
  standby: { shown: 'standby', ticks: 600, ships: false },
  unfit: { shown: 'standby', ticks: 10, ships: false },
} as const satisfies Record<string, StateRule>;

export type ArchiveState =
  | { readonly name: 'starting' | 'shipping' | 'standby'; readonly error?: undefined }
  | {
      readonly name: 'retrying' | 'failing' | 'refused' | 'fenced' | 'unfit';
      readonly error: unknown;
    };

export function ruleIn({ name }: ArchiveState): StateRule {
  return rules[name];
}

const lastingFailures: Readonly<Record<string, 'refused' | 'fenced'>> = {
  THEMIS_ARCHIVE_CORRUPT: 'refused',
  THEMIS_ARCHIVE_FENCED: 'fenced',
  THEMIS_ARCHIVE_FOREIGN: 'refused',
  THEMIS_ARCHIVE_KEY: 'refused',
  THEMIS_FORMAT_NEWER: 'refused',
};

export function isLasting(error: unknown): boolean {
  return lastingFailures[codeOf(error) ?? ''] !== undefined;
}

/** Until the archive `hasAnswered`, even one failure may mean wrong settings. */
export function stateAfterFailure(
  before: ArchiveState,
  error: unknown,
  hasAnswered: boolean,
): ArchiveState {
  if (ruleIn(before).shown === 'standby') return { name: 'unfit', error };
  const passing = before.error === undefined && hasAnswered ? 'retrying' : 'failing';
  return { name: lastingFailures[codeOf(error) ?? ''] ?? passing, error };
}
