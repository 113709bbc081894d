/** The views of the page: each is one bounded call of the target. */
import { ThemisError } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import { packageVersion, type Timers, within } from '../../../runtime/io/index.js';
import type { ConsoleJob, ConsoleViews } from '../model.js';
import { listKeys, showKey } from './keys.js';
import type { ConsoleTarget } from './target.js';

type ViewReaders = {
  readonly [Name in keyof ConsoleViews]: (query: URLSearchParams) => Promise<ConsoleViews[Name]>;
};

export function viewReaders(target: ConsoleTarget, jobs: () => readonly ConsoleJob[]): ViewReaders {
  const { location, cluster } = target;
  const store = () => target.store();
  return {
    about: async () => ({ location, version: packageVersion(), isCluster: cluster !== null }),
    health: () => target.health(),
    events: () => target.events(limits.consoleEventsMax),
    usage: async (query) => (await store()).usage(numbersOf(query, ['seconds'])),
    traffic: async () => (await store()).traffic(),
    objectives: async (query) => (await store()).slo(numbersOf(query, ['windowSeconds'])),
    capacity: async (query) => {
      const load = numbersOf(query, ['readsPerSecond', 'writesPerSecond', 'dataBytes']);
      return (await store()).capacity(load);
    },
    transactions: async () => {
      const listed = await (await store()).transactions.list({ allowEmpty: true });
      return { listed, missingShards: listed.missingShards };
    },
    sagas: async () => {
      const sagas = await (await store()).sagas.list({ sublevels: true });
      return sagas.map(({ input: _input, results: _results, ...row }) => row);
    },
    leases: async () => (await store()).leases.list(),
    archive: async () => ({ status: (await (await store()).info()).archive ?? null }),
    keys: async (query) => listKeys(await store(), query.get('prefix') ?? '', query.get('after')),
    key: async (query) => showKey(await store(), query.get('key') ?? ''),
    jobs: async () => jobs(),
  };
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
  readonly #running = new Map<string, Promise<unknown>>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Throws THEMIS_DEADLINE_EXCEEDED after `consoleViewMs`; the call goes on. */
  call(name: string, start: () => Promise<unknown>): Promise<unknown> {
    const running = this.#running.get(name) ?? this.#start(name, start);
    return within(this.#timers, limits.consoleViewMs, running, () => {
      const message = `No answer within ${limits.consoleViewMs / 1000} s: a shard has no leader, or a node hangs.`;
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
