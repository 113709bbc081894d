/** The promises of the docs, on replicas in this process whose leaders change all the time. */
// real-time: nodes elect leaders by the real clock, and values expire by it
import { runPromises } from './suite.js';

runPromises('replicas, changing leaders');
