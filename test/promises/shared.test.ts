/** The promises of the docs, on a handle of a shared folder that another handle owns. */
// real-time: the public API, with real threads, sockets and killed processes
import { shareClockWithThreads } from '../fixtures/thread-clock.ts';
import { runPromises } from './suite.ts';

shareClockWithThreads();
runPromises('shared');
