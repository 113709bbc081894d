/**
 * The hold of a snapshot or an iterator ends only after its shards have confirmed it. A caller that
 * closes them unread in a circle would leave no turn of the event loop for that, and use them up.
 */
import { setImmediate } from '../io/index.js';

export function closingTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(() => resolve()));
}
