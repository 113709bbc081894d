/** The state thread: applies committed records, for all stores in this process. */
export { runStateThread as run } from '../src/store/backend/state-thread-start.js';
