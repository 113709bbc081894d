/** The promises of the docs, through a client of three nodes with four shards. */
// real-time: the public API, with real nodes, sockets and killed processes
import { runPromises } from './suite.ts';

runPromises('connect');
