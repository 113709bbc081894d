/**
 * Sagas whose steps each add one to a counter, and whose compensations subtract it. Every saga must
 * end, even if its client is killed, with all counters at 1 or all at 0, matching its outcome.
 */

import type { Transaction } from '../../../api/database/index.ts';
import type { SagaContext } from '../../../protocols/saga/index.ts';
import { ThemisError } from '../../../runtime/base/index.ts';
import { rangeOf } from '../../checker/index.ts';
import { timed, type Workload, type WorkloadContext } from './workload.ts';

interface SagaEntry {
  readonly id: string;
  /** A later entry of the saga replaces `begun`. */
  readonly state: 'begun' | 'completed' | 'compensated';
  readonly isDoomed: boolean;
}

/** The input says whether the saga is to fail. */
type CounterContext = SagaContext<boolean, unknown, Transaction<string, string>>;

export const sagaPrefix = 'saga/';
const stepNames = ['reserve', 'charge'];
const doomedEvery = 3;

/** Every client registers the saga, so that it can take over the sagas of a killed client. */
export function registerCounterSaga({ db, name }: WorkloadContext): void {
  const sublevel = db.sublevel(name);
  const add = (step: string, amount: number) => (context: CounterContext) =>
    context.transaction(async (tx) => {
      const [own, key] = [tx.in(sublevel), counterOf(context.id, step)];
      await own.put(key, `${Number((await own.get(key)) ?? 0) + amount}`);
    });
  const confirm = async ({ input: isDoomed }: CounterContext): Promise<void> => {
    if (isDoomed) throw new ThemisError('THEMIS_TASK_FAILED', 'This saga is meant to fail.');
  };
  const steps = stepNames.map((step) => {
    return { name: step, run: add(step, 1), compensate: add(step, -1) };
  });
  db.registerSaga<boolean>(name, { steps: [...steps, { name: 'confirm', run: confirm }] });
}

export const sagas: Workload<SagaEntry> = {
  workers: 1,
  pauseMsMax: 600,
  needs: [
    { what: 'completed sagas', needed: 5, counts: ({ state }) => state === 'completed' },
    { what: 'compensated sagas', needed: 2, counts: ({ state }) => state === 'compensated' },
  ],
  open(worker) {
    let count = 0;
    return async () => {
      const id = `${worker.name}/${worker.number}/${count++}`;
      const isDoomed = (count + worker.seat) % doomedEvery === 0;
      worker.record({ id, isDoomed, state: 'begun' });
      const call = await timed(worker, () => worker.db.saga(worker.name, isDoomed, { id }));
      if (call.kind === 'done') worker.record({ id, isDoomed, state: 'completed' });
      else if (call.code === 'THEMIS_SAGA_COMPENSATED') {
        worker.record({ id, isDoomed, state: 'compensated' });
      }
    };
  },
  async judge(entries, { db, keys, name, comesTrue }) {
    const unfinished = async () => (await db.sagas.list()).filter((saga) => saga.name === name);
    if (!(await comesTrue(async () => (await unfinished()).length === 0))) {
      return (await unfinished()).map(({ id, state, error }) => `${id} stays ${state}: ${error}`);
    }
    const found = new Map(await keys.iterator(rangeOf(sagaPrefix)).all());
    const last = new Map(entries.map((entry) => [entry.id, entry]));
    const known = new Set(
      [...last.keys()].flatMap((id) => stepNames.map((one) => counterOf(id, one))),
    );
    const strays = [...found.keys()].filter((key) => !known.has(key));
    const wrong = [...last.values()].flatMap(({ id, state, isDoomed }) => {
      const counters = stepNames.map((step) => found.get(counterOf(id, step)) ?? '0');
      const isDone = counters.every((count) => count === '1') && !isDoomed;
      const isUndone = counters.every((count) => count === '0');
      const isRight = { begun: isDone || isUndone, completed: isDone, compensated: isUndone };
      return isRight[state] ? [] : [`${id} was ${state}, and its steps count ${counters}`];
    });
    return [...wrong, ...strays.map((key) => `${key} belongs to no saga`)];
  },
};

function counterOf(id: string, step: string): string {
  return `${sagaPrefix}${id}/${step}`;
}
