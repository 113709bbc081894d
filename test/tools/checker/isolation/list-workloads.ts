/** Workloads of lists: random ones, and those that provoke one anomaly. All need unused keys. */

import type { Anomaly } from '../../../../src/tools/checker/isolation/anomaly.ts';
import { findAnomalies } from '../../../../src/tools/checker/isolation/check.ts';
import type { ListStep, ListSteps } from '../../../../src/tools/checker/isolation/transactions.ts';
import { ClientRecorder } from '../../../../src/tools/checker/linearizability/client-recorder.ts';
import { concurrent, transactionsOf } from '../verdicts.ts';
import {
  type Load,
  persist,
  runClients,
  transact,
  type WorkloadDatabase,
  type WorkloadTransaction,
} from './database.ts';

const read = (key: string): ListStep => ({ f: 'read', key, list: null });
const append = (key: string, value: number): ListStep => ({ f: 'append', key, value });

const openListsMax = 4;
const appendsMax = 24;

/** One to four random steps on a few lists; a full one is replaced, so that lists stay short. */
export function listAppend(db: WorkloadDatabase, load: Load): Promise<Anomaly[]> {
  const { random } = load;
  const lists = Array.from({ length: openListsMax }, (_, number) => ({ number, appends: 0 }));
  let created = lists.length;
  const step = (): ListStep => {
    const at = random.below(lists.length);
    const list = lists[at] ?? { number: 0, appends: 0 };
    const key = `list-${list.number}`;
    if (random.below(2) === 0) return read(key);
    list.appends++;
    if (list.appends === appendsMax) lists[at] = { number: created++, appends: 0 };
    return append(key, list.appends);
  };
  return runLists(db, load, true, () => Array.from({ length: 1 + random.below(4) }, step));
}

/** Each list gets one value, and readers may not disagree about which of two came first. */
export function longFork(db: WorkloadDatabase, load: Load, isRealtime = true): Promise<Anomaly[]> {
  let begun = 0;
  return runLists(db, load, isRealtime, () => {
    const pair = Math.floor(begun / 8);
    const keys = [`fork-${pair}-a`, `fork-${pair}-b`];
    const place = begun++ % 8;
    if (place === 2 || place === 3) return [append(keys[place - 2] ?? '', 1)];
    return (load.random.below(2) === 0 ? keys : keys.reverse()).map(read);
  });
}

/** Two transactions read both lists of a pair, and each appends to another one of them. */
export function writeSkew(db: WorkloadDatabase, load: Load): Promise<Anomaly[]> {
  let begun = 0;
  return runLists(db, load, true, () => {
    const pair = Math.floor(begun / 2);
    const keys = [`skew-${pair}-a`, `skew-${pair}-b`];
    return [...keys.map(read), append(keys[begun++ % 2] ?? '', 1)];
  });
}

async function runLists(
  db: WorkloadDatabase,
  load: Load,
  isRealtime: boolean,
  plan: () => ListSteps,
): Promise<Anomaly[]> {
  const { clients } = load;
  let time = 0;
  const recorder = new ClientRecorder<ListSteps, ListSteps>(() => time++);
  const processes = Array.from({ length: clients }, (_, client) => client);
  let nextProcess = clients;
  const keys = new Set<string>();
  await runClients(load, async (client) => {
    const steps = plan();
    for (const { key } of steps) keys.add(key);
    const id = recorder.invoke(processes[client] ?? -1, steps);
    const outcome = await transact(db, (tx) => perform(tx, steps));
    if (outcome.kind === 'committed') recorder.ok(id, outcome.value);
    else if (outcome.kind === 'aborted') recorder.failed(id);
    else {
      recorder.unknown(id);
      processes[client] = nextProcess++;
    }
  });
  // Shows the appends that nobody has read yet, and those that are lost.
  for (const key of keys) {
    const steps = [read(key)];
    const id = recorder.invoke(nextProcess, steps);
    recorder.ok(id, await persist(db, (tx) => perform(tx, steps)));
  }
  const transactions = transactionsOf(recorder.events());
  return findAnomalies(isRealtime ? transactions : concurrent(transactions));
}

async function perform(tx: WorkloadTransaction, steps: ListSteps): Promise<ListSteps> {
  const done: ListStep[] = [];
  for (const step of steps) {
    const text = await tx.get(step.key);
    if (step.f === 'append') {
      await tx.put(step.key, text === undefined ? `${step.value}` : `${text} ${step.value}`);
      done.push(step);
    } else {
      done.push({ ...step, list: text === undefined ? [] : text.split(' ').map(Number) });
    }
  }
  return done;
}
