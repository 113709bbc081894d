/** The promises of the docs, on three replicas with four shards in this process. */
// real-time: the public API, with real threads, files and killed processes
import { runPromises } from './suite.ts';

runPromises('replicas');
