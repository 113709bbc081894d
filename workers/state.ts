/** The state thread: applies committed records, for all stores in this process. */
export { runStateThread as run } from '../src/store/core/backend/state-thread-start.ts';
