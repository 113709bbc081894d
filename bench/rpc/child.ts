/** The entry of a process that serves calls. */
import { serveIsolated } from '../harness/index.ts';
import { type RpcRun, runRpc } from './run.ts';

serveIsolated((request) => runRpc(request as RpcRun));
