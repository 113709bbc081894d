/** The entry of a process that runs one operation of the suite in Node. */
import { serveIsolated } from '../harness/index.ts';
import { type NodeRun, runInNode } from './node-run.ts';

serveIsolated((request) => runInNode(request as NodeRun));
