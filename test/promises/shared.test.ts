/** The promises of the docs, on a handle of a shared folder that another handle owns. */
// real-time: values expire, and sagas time out, by the real clock
import { shareClockWithThreads } from '../fixtures/thread-clock.js';
import { runPromises } from './suite.js';

shareClockWithThreads();
runPromises('shared');
