/** Bugs in the life of a job. */
import type { PlantedBug } from './run-planted.ts';

const model = { test: 'test/modules/queue-model.test.ts', expects: 'no change is lost' };
const file = 'src/modules/queue/job-table.ts';

export const queueBugs: readonly PlantedBug[] = [
  {
    name: 'a change during a run is dropped',
    file,
    find: 'add: onRerun(behind)',
    replace: 'add: ignore',
    ...model,
  },
  {
    name: 'a new job starts beside the removed run of its id',
    file,
    find: 'write(behind(old, job))',
    replace: 'write(job)',
    ...model,
  },
  {
    name: 'a step of the clock expires the claims of living workers',
    file: 'src/modules/queue/claim-clock.ts',
    find: 'return Math.min(this.#trustedMs, nowMs)',
    replace: 'return nowMs',
    ...model,
  },
  {
    name: 'a crash counts against every job of the process',
    file,
    find: 'isSuspect(old) && countedAttempts',
    replace: 'countedAttempts',
    test: 'test/modules/queue.test.ts',
    expects: 'only the jobs that kill their process fail',
  },
  {
    name: 'a retried run starts beside another run of its schedule',
    file: 'src/modules/queue/job-ledger.ts',
    find: 'retryId === undefined ?',
    replace: 'true ?',
    test: 'test/modules/queue.test.ts',
    expects: 'retried runs of a schedule',
  },
];
