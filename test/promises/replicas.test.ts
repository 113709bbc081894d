/** The promises of the docs, on three replicas with four shards in this process. */
// real-time: nodes elect leaders by the real clock, and values expire by it
import { runPromises } from './suite.js';

runPromises('replicas');
