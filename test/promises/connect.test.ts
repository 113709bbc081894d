/** The promises of the docs, through a client of three nodes with four shards. */
import { runPromises } from './suite.js';

runPromises('connect');
