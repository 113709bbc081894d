/** The part of a database that reports on it: objectives, usage, capacity, registry and spans. */
import type { ThemisOptions } from '../config/index.js';
import type { PublicStore } from '../shard/index.js';
import {
  type CapacityReport,
  capacityOf,
  type SloOptions,
  type SloReport,
  type StatedLoad,
  sloOf,
  type UsageHistory,
  type UsageOptions,
  usageOf,
} from '../slo/index.js';
import { register } from '../store/index.js';
import type { levelManifest } from './level-manifest.js';
import { optionsOf } from './levels.js';
import { OptionNames } from './near-misses.js';
import { abortable, type SignalOptions } from './signals.js';
import { type OpenFlags, openedStore, StoreLevel, type StoreLevelDeps } from './store-level.js';

const names = {
  slo: new OptionNames(['signal', 'windowSeconds']),
  usage: new OptionNames(['signal', 'seconds']),
  capacity: new OptionNames(['signal', 'readsPerSecond', 'writesPerSecond', 'dataBytes']),
};

export abstract class ReportingLevel<K, V> extends StoreLevel<K, V> {
  readonly #registry: ThemisOptions['registry'];
  /** Until the methods are wrapped, which lasts over a close and the next open. */
  #wantsSpans: boolean;
  #unregister: (() => void) | null = null;

  constructor(features: typeof levelManifest, options: ThemisOptions, deps: StoreLevelDeps) {
    super(features, options, deps);
    this.#registry = options?.registry;
    this.#wantsSpans = String(options?.tracing) === 'true';
  }

  abstract get location(): string;

  /** Availability, latency, durability, lag and elections against their objectives. */
  slo(options?: SloOptions & SignalOptions): Promise<SloReport> {
    return this.#report(sloOf, options, names.slo);
  }

  /** Rates, latency and size over time, and the busiest shards. */
  usage(options?: UsageOptions & SignalOptions): Promise<UsageHistory> {
    return this.#report(usageOf, options, names.usage);
  }

  /** Growth, the days until each limit, and the nodes that a stated load needs. */
  capacity(options?: StatedLoad & SignalOptions): Promise<CapacityReport> {
    return this.#report(capacityOf, options, names.capacity);
  }

  override async _open(flags: OpenFlags): Promise<void> {
    if (this.#wantsSpans) {
      // Loaded only now: without the option, no call passes through any of it.
      (await import('./traced-calls.js')).traceCalls(this, this.location);
      this.#wantsSpans = false;
    }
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

  async #report<Options extends SignalOptions, Report>(
    reportOf: (store: PublicStore, options: Options) => Promise<Report>,
    given: Options | undefined,
    known: OptionNames,
  ): Promise<Report> {
    const options = optionsOf(given) as Options;
    known.warnOf(options);
    return abortable(options.signal, async () => {
      if (this.status === 'opening') await this.open({ passive: true });
      return reportOf(this[openedStore](), options);
    });
  }
}
