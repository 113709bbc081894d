/**
 * The keys that order the jobs of a queue. Each ends with a time, a serial number and the job's id.
 *
 *   ['at', ms, …]                 a delay ends then, or a claim from before `run` existed
 *   ['ready', -priority, ms, …]   the job has waited for a worker since then
 *   ['run', ms, …]                a claim ends then
 *   ['stop', ms, …]               the claim of a removed job ends then
 *   ['tier', -tier, ms, …]        a copy of a slot `at`, by which an urgent job passes a due mass
 */
export type JobSlot = readonly (string | number)[];

/** The serial number of a claim's slot that asks the worker to look at its job at once. */
export const alertSerial = -1;

/** Each priority up to this has its own tier. Higher ones share a tier for each power of two. */
const exactTiers = 16;

export function idIn(slot: JobSlot): string {
  return String(slot.at(-1));
}

export function serialIn(slot: JobSlot): number {
  return Number(slot.at(-2));
}

export function timeIn(slot: JobSlot): number {
  return Number(slot.at(-3));
}

export function tierSlot(delay: JobSlot, priority: number): JobSlot {
  const size = Math.abs(priority);
  const tier = size <= exactTiers ? size : exactTiers + Math.ceil(Math.log2(size));
  return ['tier', priority > 0 ? -tier : tier, ...delay.slice(-3)];
}

/** The slot that the job's state names. */
export function originalSlot(slot: JobSlot): JobSlot {
  return slot[0] === 'tier' ? ['at', ...slot.slice(-3)] : slot;
}

/** The order of the store. A prefix comes before its slots. */
export function compareSlots(one: JobSlot, other: JobSlot): number {
  for (let at = 0; at < one.length && at < other.length; at++) {
    const own = one[at];
    const their = other[at];
    if (own === their) continue;
    if (typeof own === 'number') return own - Number(their);
    return Buffer.compare(Buffer.from(String(own)), Buffer.from(String(their)));
  }
  return one.length - other.length;
}
