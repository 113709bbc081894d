/** The state thread: applies what is committed, for all stores in this process. */
export { runStateThread as run } from '../src/store/backend/state-thread-start.js';
