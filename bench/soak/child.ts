/** The entry of the process that a soak runs in. */
import { serveIsolated } from '../harness/index.js';
import { runSoak, type SoakRun } from './run.js';

serveIsolated((request, progress) => runSoak(request as SoakRun, progress));
