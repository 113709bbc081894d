/** The promises of the docs, on three replicas with four shards in this process. */
import { runPromises } from './suite.js';

runPromises('replicas');
