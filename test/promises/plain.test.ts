/** The promises of the docs, on a store with one log. */
// real-time: the public API, with real threads, files and killed processes
import { runPromises } from './suite.ts';

runPromises('plain');
