/** The part of a database that reports on it: health, objectives, metrics and spans. */

import type { ThemisEvent } from '../../runtime/base/index.ts';
import { limits, type ThemisOptions } from '../../runtime/config/index.ts';
import { checkEventQuery, type EventQuery } from '../../runtime/events/index.ts';
import { keepAlivePause, keepProcessAlive, nodeTimers } from '../../runtime/io/index.ts';
import {
  type CapacityReport,
  capacityOf,
  type SloOptions,
  type SloReport,
  type StatedLoad,
  sloOf,
  type TrafficReport,
  trafficOf,
  type UsageHistory,
  type UsageOptions,
  usageOf,
} from '../../runtime/slo/index.ts';
import type { Health, PublicStore, StoreStatus } from '../../store/contract/index.ts';
import { register } from '../../store/core/index.ts';
import type { OptionsCheck } from './call-options.ts';
import { callOptions } from './call-table.ts';
import { throwCoded } from './coded-errors.ts';
import { type DiskUsage, diskUsage } from './disk-usage.ts';
import type { levelManifest } from './level-manifest.ts';
import { optionsOf } from './levels.ts';
import { abortable, checkSignal, type SignalOptions } from './signals.ts';
import {
  diskUsageOf,
  type OpenFlags,
  openedStore,
  StoreLevel,
  type StoreLevelDeps,
} from './store-level.ts';
import { traceCalls } from './traced-calls.ts';

export const callStore = Symbol('callStore');

export abstract class ReportingLevel<K, V> extends StoreLevel<K, V> {
  readonly #registry: ThemisOptions['registry'];
  #unregister: (() => void) | null = null;

  constructor(features: typeof levelManifest, options: ThemisOptions, deps: StoreLevelDeps) {
    super(features, options, deps);
    this.#registry = options?.registry;
    if (String(options?.tracing) === 'true') traceCalls(this);
  }

  abstract get location(): string;

  /** A verdict, findings in sentences, and the status of devices and shards. */
  health(options?: SignalOptions): Promise<Health> {
    return this[callStore](options, surveyedHealth);
  }

  /** Recent events, oldest first: elections, joins, clears, repairs. */
  events(options?: EventQuery & SignalOptions): Promise<ThemisEvent[]> {
    const read = (store: PublicStore) => store.events(checkEventQuery(options ?? {}));
    return this[callStore](options, read, callOptions.events);
  }

  /** Kernel, durability, positions, queues and the report of the last recovery. */
  info(options?: SignalOptions): Promise<StoreStatus> {
    return this[callStore](options, (store) => store.status());
  }

  /** The metrics in Prometheus' text format; through `connect`, those of this client. */
  metrics(options?: SignalOptions): Promise<string> {
    return this[callStore](options, (store) => store.metrics());
  }

  /** Availability, latency, durability, lag and elections against their objectives. */
  slo(options?: SloOptions & SignalOptions): Promise<SloReport> {
    return this[callStore](options, (store) => sloOf(store, optionsOf(options)), callOptions.slo);
  }

  /** Rates, latency and size over time, and the busiest shards. */
  usage(options?: UsageOptions & SignalOptions): Promise<UsageHistory> {
    const read = (store: PublicStore) => usageOf(store, optionsOf(options));
    return this[callStore](options, read, callOptions.usage);
  }

  /** Slow calls with their phases, the busiest keys and clients, and each node's delays. */
  traffic(options?: SignalOptions): Promise<TrafficReport> {
    return this[callStore](options, trafficOf);
  }

  /**
   * Growth, the days until each limit, and the nodes that a stated load needs. A plan for a rate
   * of calls rejects with THEMIS_UNAVAILABLE until enough of them have been measured.
   */
  capacity(options?: StatedLoad & SignalOptions): Promise<CapacityReport> {
    const read = (store: PublicStore) => capacityOf(store, optionsOf(options));
    return this[callStore](options, read, callOptions.capacity);
  }

  override async _open(flags: OpenFlags): Promise<void> {
    await super._open(flags);
    const scrape = this[openedStore]().scrape?.bind(this[openedStore]());
    if (this.#registry === undefined || scrape === undefined) return;
    try {
      this.#unregister = await register(this.#registry, this.location, scrape);
    } catch (error) {
      await super._close();
      throw error;
    }
  }

  override _close(lastUse?: (store: PublicStore) => Promise<void>): Promise<void> {
    this.#unregister?.();
    this.#unregister = null;
    return super._close(lastUse);
  }

  protected [diskUsageOf](_store: PublicStore): Promise<DiskUsage> {
    return diskUsage(this.location);
  }

  /** Calls the store once it is open. The signal ends the wait, but not the work. */
  protected async [callStore]<T>(
    given: SignalOptions | undefined,
    work: (store: PublicStore) => Promise<T> | T,
    call: OptionsCheck = callOptions.other,
  ): Promise<T> {
    const options = call.check(given);
    return abortable(options.signal, async () => {
      if (this.status === 'opening') await this.open({ passive: true });
      checkSignal(options.signal);
      return work(this[openedStore]());
    }).catch(throwCoded);
  }
}

const askAgainMs = 100;

/**
 * Waits for the first survey of large values, which takes a new leader about a second. A survey
 * that takes longer than `firstSurveyWaitMs` becomes a caveat.
 */
export async function surveyedHealth(store: Pick<PublicStore, 'health'>): Promise<Health> {
  let health = await store.health();
  for (let waitedMs = 0; isUnsurveyed(health); waitedMs += askAgainMs) {
    if (waitedMs >= limits.firstSurveyWaitMs) {
      const caveat =
        'Large values are still being surveyed: more may lack fragments than is shown.';
      return { ...health, caveats: [...health.caveats, caveat] };
    }
    await keepAlivePause({ timers: nodeTimers(), keepAlive: keepProcessAlive }, askAgainMs);
    health = await store.health();
  }
  return health;
}

function isUnsurveyed({ shards }: Health): boolean {
  return shards.some((one) => (one.lastScan ?? one.lastError) === null);
}
