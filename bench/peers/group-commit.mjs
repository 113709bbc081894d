/**
 * Group commit above a store: one commit is in flight, and the writes that queue meanwhile form the
 * next. An application needs this over a store that does not group commits itself.
 *
 * With `process.nextTick` as `schedule`, a lone writer does not wait for the event loop.
 */
export function groupCommit(commit, schedule = setImmediate) {
  let waiting = [];
  let busy = false;

  const run = async () => {
    busy = true;
    while (waiting.length > 0) {
      const batch = waiting;
      waiting = [];
      try {
        await commit(batch);
        for (const entry of batch) entry.resolve();
      } catch (error) {
        for (const entry of batch) entry.reject(error);
      }
    }
    busy = false;
  };

  return (entry) =>
    new Promise((resolve, reject) => {
      waiting.push({ ...entry, resolve, reject });
      // Writes of the same tick share the first commit, too.
      if (!busy && waiting.length === 1) schedule(run);
    });
}
