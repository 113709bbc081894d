/**
 * Repair of a shard's large values that somebody asked for. The caller goes from value to value, so
 * its work outlives a leader: the next one goes on where the caller is.
 */

export interface RepairPlace {
  /** All values up to this one are done. */
  readonly after: number;
  /** So many stripes of this later value are verified. */
  readonly value: number;
  readonly stripes: number;
}

export const repairStart: RepairPlace = { after: 0, value: 0, stripes: 0 };

/**
 * `count`: only says how much there is. `survey`: rebuilds fragments that no node has. `scrub`: the
 * same, after the nodes have read and verified theirs.
 */
export const repairSteps = ['count', 'survey', 'scrub'] as const;
export type RepairStep = (typeof repairSteps)[number];

export interface RepairStepReport {
  /** Null when there are no values behind. */
  readonly next: RepairPlace | null;
  readonly values: number;
  /** Bytes of fragments: that there should be, or that were read. */
  readonly bytes: number;
  /** Values that lacked fragments and are whole now. */
  readonly repaired: number;
  /** Values that lack fragments still, and why the last of them does. */
  readonly failed: number;
  readonly why: string | null;
}

/** Of a shard that has no large values, or none behind the place. */
export const nothingRepaired: RepairStepReport = {
  next: null,
  values: 0,
  bytes: 0,
  repaired: 0,
  failed: 0,
  why: null,
};
