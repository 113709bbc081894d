/** The context of workloads on a store of the test's own process. */
import type { Themis } from '../../../src/api/database/index.ts';
import { machineMs, nodeTimers, seededRandom } from '../../../src/runtime/io/index.ts';
import { placeIn } from '../../../src/tools/chaos/workloads/all-workloads.ts';
import { KeyRecorder } from '../../../src/tools/chaos/workloads/key-recorder.ts';
import type { WorkloadWorker } from '../../../src/tools/chaos/workloads/workload.ts';
import type { KeyEvent } from '../../../src/tools/checker/index.ts';

export function placeOf(db: Themis, events: KeyEvent[] = []) {
  const nodesClock = { offsetMs: Date.now() - machineMs(), errorMs: 1_000 };
  const history = new KeyRecorder('test', (event) => events.push(event));
  return placeIn(db, { name: 'run', protocol: 'two-phase', originMs: 0, nodesClock }, history);
}

export function workerOf<Entry>(
  db: Themis,
  record: (entry: Entry) => void,
  events: KeyEvent[] = [],
): WorkloadWorker<Entry> {
  return {
    ...placeOf(db, events),
    number: 0,
    seat: 0,
    random: seededRandom(1).stream('lane'),
    timers: nodeTimers(),
    sleep: async () => undefined,
    record,
    finished: () => undefined,
  };
}
