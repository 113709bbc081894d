/** The promises of the docs, on a store in memory. */
// always: the promises of the manual, in the form that takes the least time
// real-time: `openMemory` takes no clock, and the promises are those of the other forms
import { runPromises } from './suite.ts';

runPromises('memory');
