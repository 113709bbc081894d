/** The promises of the docs, on a store with one log. */
// always: every promise of the manual, in the default form
// real-time: the public API, with real threads, files and killed processes
import { runPromises } from './suite.js';

runPromises('plain');
