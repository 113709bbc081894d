/** List-append and the bank of api-client.ts, and a watch of the lists, as workloads. */
import { machineMs, seededRandom } from '../../../runtime/io/index.ts';
import {
  type Anomaly,
  allLists,
  findWatchAnomalies,
  forbiddenOf,
  type WatchedChange,
} from '../../checker/index.ts';
import { ApiClient } from './api-client.ts';
import { type ClientRecord, callsOf, isolationOf, judge } from './observations.ts';
import type {
  CallFault,
  Workload,
  WorkloadContext,
  WorkloadEnding,
  WorkloadWorker,
} from './workload.ts';

export interface WatchedCommit {
  readonly position: string;
  readonly changes: readonly WatchedChange[];
}

const readPauseMsMax = 20;
/** A client number that no worker uses. */
const lastReader = 1_000_000;

export const lists: Workload<ClientRecord> = {
  workers: 2,
  pauseMsMax: 80,
  needs: [
    { what: 'transactions', needed: 20, counts: isDone(/^transaction/) },
    { what: 'reads of all lists', needed: 20, counts: isDone(/getMany|scan|snapshot/) },
    { what: 'puts and batches', needed: 5, counts: isDone(/put|batch/) },
  ],
  open: (worker) => stepOf(worker, (client) => client.callOnLists()),
  async judge(records, ending) {
    const all = [...records, ...(await lastReads(ending))].filter(({ kind }) => kind === 'call');
    return textsOf(forbiddenOf(judge(all), isolationOf(ending.protocol)));
  },
};

export const bank: Workload<ClientRecord> = {
  workers: 1,
  pauseMsMax: 80,
  needs: [
    { what: 'transfers', needed: 20, counts: ({ kind }) => kind === 'transfer' },
    { what: 'reads of all accounts', needed: 10, counts: ({ kind }) => kind === 'audit' },
  ],
  open: (worker) => stepOf(worker, (client) => client.callOnBank()),
  findEarly: findInAudits,
  judge: async (records, ending) => findInAudits([...records, ...(await lastReads(ending))]),
};

/** It has no workers: the first client runs `watchLists` for as long as it lives. */
export const watch: Workload<WatchedCommit> = {
  workers: 0,
  pauseMsMax: 0,
  needs: [{ what: 'watched commits', needed: 20, counts: ({ changes }) => changes.length > 0 }],
  open: () => async () => undefined,
  async judge(_, ending) {
    const calls = callsOf([...ending.records<ClientRecord>('lists'), ...(await lastReads(ending))]);
    const find = (): Anomaly[] => {
      const changes = ending.records<WatchedCommit>('watch').flatMap((commit) => commit.changes);
      return findWatchAnomalies(calls, changes);
    };
    await ending.comesTrue(() => {
      const anomalies = find();
      // A gap may only mean that the watch lags, so keep waiting.
      return anomalies.length === 0 || anomalies.some(({ name }) => name !== 'watch-gap');
    });
    return textsOf(find());
  },
};

/** Resolves when the watch has started; `ended` rejects with its failure. */
export async function watchLists(
  { keys }: WorkloadContext,
  since: string | null,
  record: (commit: WatchedCommit) => void,
): Promise<{ readonly ended: Promise<void> }> {
  const commits = keys.watch({ ...allLists, ...(since !== null && { since }) });
  record({ position: await commits.started(), changes: [] });
  const follow = async (): Promise<void> => {
    for await (const { position, changes } of commits) {
      const own = changes.map((one): WatchedChange => {
        return [one.key, one.type === 'put' ? `${one.value}` : null];
      });
      record({ position, changes: own });
    }
  };
  return { ended: follow() };
}

function isDone(calls: RegExp): (record: ClientRecord) => boolean {
  return (one) => one.kind === 'call' && one.outcome === 'committed' && calls.test(one.call);
}

function findInAudits(records: readonly ClientRecord[]): string[] {
  return textsOf(judge(records.filter(({ kind }) => kind === 'audit')));
}

function stepOf(worker: WorkloadWorker<ClientRecord>, call: (client: ApiClient) => Promise<void>) {
  const { keys: db, number, random } = worker;
  let fault: CallFault | null = null;
  const client = new ApiClient({
    ...worker,
    db,
    now: machineMs,
    // A list that is written without a read has one writer: the first worker of its client.
    seat: number % lists.workers === 0 ? worker.seat : -1,
    pause: async () =>
      random.chance(0.2) ? worker.sleep(random.below(readPauseMsMax)) : undefined,
    record: (record) => {
      if (record.kind === 'failure') fault = { code: record.code, text: record.text };
      else worker.record(record);
    },
  });
  return async () => {
    const startMs = machineMs();
    fault = null;
    await call(client);
    worker.finished(startMs, fault);
  };
}

/** Reads every list and the bank. */
async function lastReads(ending: WorkloadEnding) {
  const records: ClientRecord[] = [];
  const reader = new ApiClient({
    ...ending,
    db: ending.keys,
    number: lastReader,
    seat: -1,
    now: machineMs,
    random: seededRandom(0).stream('last reads'),
    pause: async () => undefined,
    record: (record) => records.push(record),
  });
  await reader.readAll(ending.generation());
  return records;
}

function textsOf(anomalies: readonly Anomaly[]): string[] {
  return anomalies.map(({ text }) => text);
}
