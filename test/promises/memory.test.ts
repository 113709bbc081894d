/** The promises of the docs, on a store in memory. */
// real-time: values expire, and sagas time out, by the real clock
import { runPromises } from './suite.js';

runPromises('memory');
