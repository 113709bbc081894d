/** The views of the page: each is one bounded call of the target. */

import type { Themis } from '../../../api/database/index.js';
import { beginningOf, printableText, ThemisError } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import { packageVersion, type Timers, within } from '../../../runtime/io/index.js';
import type { ConsoleJob, ConsoleViews, KeyDetail, KeyPage, KeyRow } from '../model.js';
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

const asBytes = { keyEncoding: 'buffer', valueEncoding: 'buffer' } as const;
const hiddenInValues = /(?![\n\t])[\p{C}\p{Zl}\p{Zp}]/gu;

/** The key browser sends and receives bytes as the text of `printableText`. */
function keyOf(text: string): Buffer {
  const parts = text.split(/\\x([0-9a-f]{2})/i);
  return Buffer.concat(parts.map((part, i) => Buffer.from(part, i % 2 === 0 ? 'utf8' : 'hex')));
}

function previewOf(value: Uint8Array, bytesMax: number): string {
  return printableText(beginningOf(value, bytesMax), hiddenInValues);
}

/** A page of the keys that begin with `prefix`, from the one after `after` on. */
async function listKeys(store: Themis, prefixText: string, after: string | null): Promise<KeyPage> {
  const prefix = keyOf(prefixText);
  const from = after === null ? { gte: prefix } : { gt: keyOf(after) };
  const options = { ...from, ...asBytes, largeValues: false, limit: limits.consoleKeysListed + 1 };
  const rows: KeyRow[] = [];
  for await (const [key, value] of store.iterator<Buffer, Buffer | undefined>(options)) {
    if (!key.subarray(0, prefix.length).equals(prefix)) break;
    if (rows.length === limits.consoleKeysListed) return { rows, hasMore: true };
    rows.push({
      key: printableText(key),
      bytes: value?.length ?? (await store.stat(key))?.bytes ?? 0,
      preview: value === undefined ? null : previewOf(value, limits.consolePreviewBytes),
    });
  }
  return { rows, hasMore: false };
}

/** Reads only the beginning of a large value. Throws THEMIS_KEY_NOT_FOUND. */
async function showKey(store: Themis, text: string): Promise<KeyDetail> {
  const key = keyOf(text);
  const absent = () => new ThemisError('THEMIS_KEY_NOT_FOUND', 'This key has no value.');
  const stat = await store.stat(key);
  if (stat === undefined) throw absent();
  const bytesMax = limits.consoleValueBytes;
  if (stat.large !== null) {
    const end = Math.min(stat.bytes, bytesMax + 1);
    const value = Buffer.concat(await store.getStream(key, { start: 0, end }).toArray());
    const shown = { text: previewOf(value, bytesMax), isCut: stat.bytes > bytesMax };
    return { ...stat, ...shown, version: null, expiresMs: null };
  }
  const entry = await (store as Themis<unknown, unknown>).getEntry(key, asBytes);
  if (entry === undefined) throw absent();
  const value = entry.value as Buffer;
  const shown = { text: previewOf(value, bytesMax), isCut: value.length > bytesMax };
  const { version, expiresMs = null } = entry;
  return { bytes: value.length, large: null, ...shown, version, expiresMs };
}
