/** Decides whether a damage of the log touches records that the state lacks. */
import { type Damage, segmentSequence } from '../../../storage/wal/index.js';

/** The stream of the engine's own commands. */
export const commandStream = 0;

export interface BatchLocation {
  /** Sequence number of the segment, and offset of the batch in it. */
  readonly sequence: number;
  readonly offset: number;
}

/** `replayFrom`: the batch with the first record that the state lacks. */
export function isNeeded(
  damage: Damage,
  appliedIndex: number,
  replayFrom: BatchLocation | null,
): boolean {
  const { file, offset, lost, blind } = damage;
  const sequence = segmentSequence(file.slice(file.lastIndexOf('/') + 1));
  if (sequence === replayFrom?.sequence && offset === replayFrom.offset) return true;
  const own = lost.filter((range) => range.stream === commandStream);
  if (own.length === 0) return blind;
  return own.some(({ lastIndex }) => lastIndex === null || lastIndex > appliedIndex);
}
