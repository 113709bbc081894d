/**
 * A requested repair of a shard's large values. The caller steps from value to value, so the repair
 * survives a change of leader: the next one continues at the caller's position.
 */

export interface RepairPosition {
  /** All values up to this one are done. */
  readonly after: number;
  /** The value that is being scrubbed, and how many of its stripes are verified. */
  readonly value: number;
  readonly stripes: number;
}

export const repairStart: RepairPosition = { after: 0, value: 0, stripes: 0 };

/**
 * `count`: only measures the work. `survey`: rebuilds fragments that no node has. `scrub`: the
 * same, after the nodes have read and verified theirs.
 */
export const repairSteps = ['count', 'survey', 'scrub'] as const;
export type RepairStep = (typeof repairSteps)[number];

export interface RepairStepReport {
  /** Null after the last value. */
  readonly next: RepairPosition | null;
  readonly values: number;
  /** For `count`, the size of all fragments; for `scrub`, the bytes that were read. */
  readonly bytes: number;
  /** Values that lacked fragments and are whole now. */
  readonly repaired: number;
  /** Values that lack fragments still, and why the last of them does. */
  readonly failed: number;
  readonly why: string | null;
}

/** The report of a shard without large values after the given position. */
export const nothingRepaired: RepairStepReport = {
  next: null,
  values: 0,
  bytes: 0,
  repaired: 0,
  failed: 0,
  why: null,
};
