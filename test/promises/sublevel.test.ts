/** The promises of the docs, in a plain store that is opened with the option `sublevel`. */
// real-time: values expire by the real clock
import { notInSublevel } from './neighbours.js';
import { runPromises } from './suite.js';

runPromises('plain', { except: notInSublevel });
