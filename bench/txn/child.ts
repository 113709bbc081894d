/** The entry of a process for one measurement. */
import { serveIsolated } from '../harness/index.ts';
import { runTxn, type TxnRun } from './run.ts';

serveIsolated((request) => runTxn(request as TxnRun));
