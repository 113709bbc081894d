// queue.mjs
import * as queues from 'themis-engine/queue';

/** A queue whose jobs can only be added within a transaction. */
export function openQueue(db, name, options) {
  const queue = queues.openQueue(db, name, options);
  return {
    add: (tx, data, dueMs) => tx.in(queue).add(data, { dueMs }),
    work: (handle, signal) => queue.work(handle, { signal }),
    failed: queue.failed,
  };
}
