/** The one rule for what survives the loss of a zone: a shard's voters, or a stripe's fragments. */

/**
 * The zones whose loss takes more than `mayLose` parts. `parts` has, for each part, the zone of
 * each of its copies. A part is lost with its last copy; a part without copies belongs to no zone.
 */
export function criticalZones(parts: readonly (readonly string[])[], mayLose: number): string[] {
  const losses = new Map<string, number>();
  for (const [zone, ...others] of parts) {
    if (zone === undefined || others.some((other) => other !== zone)) continue;
    losses.set(zone, (losses.get(zone) ?? 0) + 1);
  }
  return [...losses].flatMap(([zone, lost]) => (lost > mayLose ? zone : []));
}
