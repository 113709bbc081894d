/** The promises of the docs, on a store with one log. */
import { runPromises } from './suite.js';

runPromises('plain');
