/** The entry of the process that a soak runs in. */
import { serveIsolated } from '../harness/index.ts';
import { runSoak, type SoakRun } from './run.ts';

serveIsolated((request, progress) => runSoak(request as SoakRun, progress));
