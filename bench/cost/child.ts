/** The entry of a process that opens stores. */
import { serveIsolated } from '../harness/index.ts';
import { type CostRun, runCost } from './run.ts';

serveIsolated((request) => runCost(request as CostRun));
