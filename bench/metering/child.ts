/** The entry of a worker's process. */
import { serveIsolated } from '../harness/index.js';
import { type UsageRequest, UsageWorker } from './worker.js';

const worker = new UsageWorker();
serveIsolated((request) => worker.answer(request as UsageRequest));
