/** The promises of the docs, through a client of nodes whose leaders change all the time. */
// real-time: nodes elect leaders by the real clock, and values expire by it
import { runPromises } from './suite.js';

runPromises('connect, changing leaders');
