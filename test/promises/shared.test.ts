/** The promises of the docs, on a handle of a shared folder that another handle owns. */
// long: one more run of all promises
// real-time: values expire, and sagas time out, by the real clock
import { runPromises } from './suite.js';

runPromises('shared');
