/** The views of the page: each is one bounded call of the target. */

import type { Themis } from '../../../api/database/index.ts';
import { prefixOfApplication } from '../../../modules/collection/index.ts';
import { latin1, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { packageVersion, type Timers, within } from '../../../runtime/io/index.ts';
import type { ConsoleJob, ConsoleViews, SagaRow } from '../model.ts';
import { checkReadable, confinementOf, inApplication, readableSublevels } from './applications.ts';
import { listContents, listRecords, type RangeOfWords, showRecord } from './collections.ts';
import { showBuckets, showFiles } from './files.ts';
import { keyOf, listKeys, showKey } from './keys.ts';
import { countJobs, listJobs, showJob } from './queues.ts';
import type { ConsoleTarget } from './target.ts';

export interface ViewDeps {
  readonly target: ConsoleTarget;
  readonly rangeOfWords: RangeOfWords;
}

type ViewReaders = {
  readonly [Name in keyof ConsoleViews]: (query: URLSearchParams) => Promise<ConsoleViews[Name]>;
};

export function viewReaders(
  { target, rangeOfWords }: ViewDeps,
  jobs: () => readonly ConsoleJob[],
): ViewReaders {
  const { location, cluster, withStore } = target;
  const ofApplication =
    <T>(read: (store: Themis, query: URLSearchParams) => Promise<T>) =>
    async (query: URLSearchParams): Promise<T> => {
      const application = query.get('application') ?? '';
      await checkReadable(target, prefixOfApplication(application));
      return inApplication(target, application, (own) => read(own, query));
    };
  // A page polls, and the nodes would write each refusal to their audit logs.
  const unconfined =
    <T>(read: () => Promise<T>) =>
    async (): Promise<T> => {
      if ((await confinementOf(target)) === null) return read();
      const message = 'This needs a certificate that is not confined to sublevels.';
      throw new ThemisError('THEMIS_PERMISSION_DENIED', message);
    };
  const readableKey = async (text: string | null): Promise<Buffer> => {
    const key = keyOf(text ?? '');
    await checkReadable(target, latin1(key));
    return key;
  };
  return {
    about: async () => {
      const confinement = await confinementOf(target);
      const confinedTo = confinement && readableSublevels(confinement);
      const isCluster = cluster !== null;
      return { location, version: packageVersion(), isCluster, confinedTo };
    },
    health: () => target.health(),
    events: unconfined(() => target.events(limits.consoleEventsMax)),
    usage: (query) => withStore((store) => store.usage(numbersOf(query, ['seconds']))),
    traffic: unconfined(() => withStore((store) => store.traffic())),
    objectives: (query) => withStore((store) => store.slo(numbersOf(query, ['windowSeconds']))),
    capacity: (query) => {
      const load = numbersOf(query, ['readsPerSecond', 'writesPerSecond', 'dataBytes']);
      return withStore((store) => store.capacity(load));
    },
    transactions: async () => {
      const listed = await withStore((store) => store.transactions.list({ allowEmpty: true }));
      return { listed, missingShards: listed.missingShards };
    },
    sagas: () => listSagas(target),
    leases: () => withStore((store) => store.leases.list()),
    archive: () => withStore(async (store) => ({ status: (await store.info()).archive ?? null })),
    keys: async (query) => {
      const prefix = await readableKey(query.get('prefix'));
      return withStore((store) => listKeys(store, prefix, query.get('after')));
    },
    key: async (query) => {
      const key = await readableKey(query.get('key'));
      return withStore((store) => showKey(store, key));
    },
    contents: ofApplication((own, query) => listContents(own, query.get('application') ?? '')),
    records: ofApplication((own, query) => listRecords(own, query, rangeOfWords)),
    record: ofApplication((own, query) => showRecord(own, query, rangeOfWords)),
    buckets: ofApplication(showBuckets),
    files: ofApplication(showFiles),
    queues: ofApplication(countJobs),
    queueJobs: ofApplication(listJobs),
    queueJob: ofApplication(showJob),
    jobs: async () => jobs(),
  };
}

async function listSagas(target: ConsoleTarget): Promise<SagaRow[]> {
  const confinement = await confinementOf(target);
  const searched = confinement === null ? [{ application: '' }] : readableSublevels(confinement);
  const lists = searched.map(async ({ application }) => {
    const list = (store: Themis) => store.sagas.list({ sublevels: true });
    const sagas = await inApplication(target, application, list);
    return sagas.map(({ input: _input, results: _results, ...row }) => ({ ...row, application }));
  });
  return (await Promise.all(lists)).flat();
}

/** The store checks the ranges. */
function numbersOf(query: URLSearchParams, names: readonly string[]): Record<string, number> {
  const given = names.filter((name) => query.has(name));
  return Object.fromEntries(given.map((name) => [name, Number(query.get(name))]));
}

/**
 * Deduplicates calls that may wait long for a leader, so that a page polling a stopped cluster does
 * not pile them up.
 */
export class SharedCalls {
  readonly #timers: Timers;
  /** The likely cause of a late answer. */
  readonly #cause: string;
  readonly #running = new Map<string, Promise<unknown>>();

  constructor(timers: Timers, { cluster }: ConsoleTarget) {
    this.#cause =
      cluster === null
        ? 'the process that has the store open is busy or hangs'
        : 'a shard has no leader, or a node hangs';
    this.#timers = timers;
  }

  /** Throws THEMIS_DEADLINE_EXCEEDED after `consoleViewMs`; the call goes on. */
  call(name: string, start: () => Promise<unknown>): Promise<unknown> {
    const running = this.#running.get(name) ?? this.#start(name, start);
    return within(this.#timers, limits.consoleViewMs, running, () => {
      const message = `No answer within ${limits.consoleViewMs / 1000} s: ${this.#cause}.`;
      throw new ThemisError('THEMIS_DEADLINE_EXCEEDED', message);
    });
  }

  #start(name: string, start: () => Promise<unknown>): Promise<unknown> {
    if (this.#running.size >= limits.consoleCallsMax) {
      throw new ThemisError('THEMIS_UNAVAILABLE', 'Too many views wait for an answer; try later.');
    }
    const running = start().finally(() => this.#running.delete(name));
    this.#running.set(name, running);
    return running;
  }
}
