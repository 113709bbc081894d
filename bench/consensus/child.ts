/** The entry of a process that runs one measurement. */
import { serveIsolated } from '../harness/index.ts';
import { type ConsensusRun, runConsensus } from './run.ts';

serveIsolated((request) => runConsensus(request as ConsensusRun));
