/** The entry of a worker's process. */
import { serveIsolated } from '../harness/index.ts';
import { type UsageRequest, UsageWorker } from './worker.ts';

const worker = new UsageWorker();
serveIsolated((request) => worker.answer(request as UsageRequest));
