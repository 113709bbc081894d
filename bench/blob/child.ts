/** The entry of a process that runs one measurement of the suite `blob` or fills one folder. */
import { serveIsolated } from '../harness/index.ts';
import { type BlobRun, runBlobs } from './run.ts';

serveIsolated((request) => runBlobs(request as BlobRun));
