/**
 * Calls `work` with 0 to count - 1 in order, at most `lanes` calls at a time. After a failure it
 * starts no further call, waits for the running ones and throws the first failure.
 */
export async function inLanes(
  count: number,
  lanes: number,
  work: (index: number) => Promise<void>,
): Promise<void> {
  let next = 0;
  const failures: unknown[] = [];
  const lane = async (): Promise<void> => {
    while (next < count) {
      const index = next;
      next += 1;
      try {
        await work(index);
      } catch (error) {
        failures.push(error);
        next = count;
      }
    }
  };
  await Promise.all(Array.from({ length: Math.min(count, lanes) }, lane));
  if (failures.length > 0) throw failures[0];
}
