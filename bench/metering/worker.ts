/** One process of an application that meters, driven by requests of plain data. */
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { connect, open } from '../../src/index.ts';
import { must } from '../../src/runtime/base/index.ts';
import { packageFolder } from '../../src/runtime/io/index.ts';
import { closedLoop, type Sample } from '../harness/index.ts';
import { Meter } from '../kv/index.ts';
import { apiKeys, eventSource, plans, type UsageEvent, type UsageStore } from './events.ts';
import { themisUsage } from './themis-usage.ts';

export type UsagePlace =
  | { readonly kind: 'themis'; readonly folder: string; readonly shared: boolean }
  | { readonly kind: 'nodes'; readonly addresses: readonly string[] }
  | { readonly kind: 'sqlite'; readonly folder: string; readonly isGrouped: boolean };

interface OpenRequest {
  readonly kind: 'open';
  readonly place: UsagePlace;
  readonly seed: number;
  /** From 0. The first one sets the store up. */
  readonly worker: number;
  readonly workers: number;
}

interface LoadRequest {
  readonly kind: 'load';
  readonly writers: number;
  readonly durationMs: number;
  /** Processes whose processor time counts, too. */
  readonly servers: readonly number[];
}

export type UsageRequest = OpenRequest | LoadRequest | { readonly kind: 'totals' | 'close' };

/** The counts include the worker's earlier loads. */
export interface UsageLoad {
  readonly sample: Sample;
  readonly accepted: number;
  readonly units: number;
}

interface SqliteUsage {
  readonly version: string;
  open(folder: string, isGrouped: boolean): UsageStore;
}

export function loadSqlite(): Promise<SqliteUsage> {
  const file = path.join(packageFolder, 'bench', 'peers', 'better-sqlite3-metering.mjs');
  return import(pathToFileURL(file).href);
}

export class UsageWorker {
  #opened: { readonly store: UsageStore; readonly next: () => UsageEvent } | undefined;
  readonly #counts = { accepted: 0, units: 0 };

  async answer(request: UsageRequest): Promise<unknown> {
    if (request.kind === 'open') return this.#open(request);
    if (request.kind === 'load') return this.#load(request);
    const { store } = must(this.#opened, 'the store is open');
    return request.kind === 'totals' ? store.totals() : void (await store.close());
  }

  async #open({ place, seed, worker, workers }: OpenRequest): Promise<void> {
    const store = await openAt(place);
    this.#opened = { store, next: eventSource(seed, worker, workers) };
    if (worker === 0) await store.setUp(apiKeys, plans);
  }

  async #load({ writers, durationMs, servers }: LoadRequest): Promise<UsageLoad> {
    const { store, next } = must(this.#opened, 'the store is open');
    const [meter, counts] = [new Meter(servers), this.#counts];
    const operation = async (): Promise<void> => {
      const event = next();
      if ((await store.record(event)) !== 'accepted') return;
      counts.accepted++;
      counts.units += event.units;
    };
    const loop = await closedLoop({ ...meter, writers, warmupMs: 0, durationMs, operation });
    return { ...counts, sample: meter.sample(loop) };
  }
}

async function openAt(place: UsagePlace): Promise<UsageStore> {
  if (place.kind === 'sqlite') return (await loadSqlite()).open(place.folder, place.isGrouped);
  if (place.kind === 'nodes')
    return themisUsage(await connect(place.addresses, { insecure: true }));
  return themisUsage(await open(place.folder, { shared: place.shared }));
}
