/**
 * The directory's record of a split, which moves slots from one group to a new group. The leader of
 * the metadata shard drives the move. `from` and `to` are group numbers, without a generation.
 *
 *   copying    the former owner serves the slots, or has frozen them; the map is unchanged
 *   clearing   the map names the new owner; the former one deletes its copy
 *   done
 */
import { invalid, ThemisError } from '../../runtime/base/index.ts';
import { groupOf, type SlotMap } from './slot-map.ts';

export const movePhases = ['copying', 'clearing', 'done'] as const;

export interface SlotMove {
  readonly from: number;
  readonly to: number;
  /** Rises whenever a leader resumes the move: the new group refuses writes of earlier attempts. */
  readonly attempt: number;
  readonly phase: (typeof movePhases)[number];
}

/** The directory's records of slots. */
export interface MovedSlots {
  readonly slots: SlotMap | null;
  readonly move?: SlotMove;
}

/**
 * Begins to move half of a group's slots to another group. Throws THEMIS_CONFIG_INVALID, or
 * THEMIS_UNAVAILABLE during another move.
 */
export function beginMove({ slots, move }: MovedSlots, from: number, to: number): SlotMove {
  // Compare numbers: the shard that a running move creates is not in the map yet.
  const exists = from > 0 && from < to;
  if (exists && move !== undefined && move.phase !== 'done') {
    const message = `Slots of shard ${move.from} are moving to shard ${move.to}; retry when that has ended.`;
    throw new ThemisError('THEMIS_UNAVAILABLE', message);
  }
  const shard = slots?.shards.find((one) => groupOf(one) === from);
  if (shard === undefined || slots === null) throw invalid(`There is no shard ${from}.`);
  if (slots.upperHalfOf(shard).length === 0) throw invalid(`Shard ${from} has one slot only.`);
  return { from, to, attempt: 0, phase: 'copying' };
}
