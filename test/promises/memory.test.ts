/** The promises of the docs, on a store in memory. */
// real-time: `openMemory` takes no clock, and the promises are those of the other forms
import { runPromises } from './suite.js';

runPromises('memory');
