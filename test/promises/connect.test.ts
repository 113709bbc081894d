/** The promises of the docs, through a client of three nodes with four shards. */
// real-time: nodes elect leaders by the real clock, and values expire by it
import { runPromises } from './suite.js';

runPromises('connect');
