/**
 * Renders the arena as Prometheus text, only on request.
 *
 * prom-client's Registry writes the text; its metrics are objects that read the arena in `get()`.
 * Values that the engine keeps anyway (room in the ring, lag) are sampled at the same time. The
 * first call loads prom-client, which would add a third of the package's load time.
 */
import type { Metric, Registry } from 'prom-client';
import type { ValidatedOptions } from '../../config/index.js';
import { packageVersion } from '../../io/index.js';
import type { ArchiveSlot } from '../../shard/index.js';
import type { MetricFamily, MetricSeries, MetricsArena } from '../../telemetry/index.js';
import type { Backend } from './backend.js';
import type { DelaySample, EventLoopDelay } from './event-loop-delay.js';
import { startMetricsServer } from './metrics-server.js';

export interface MetricsOptions {
  readonly arena: MetricsArena;
  readonly backend: Pick<Backend, 'kernel' | 'eventLoopDelay'>;
  /** Called before each scrape: sets the gauges of numbers that are kept elsewhere. */
  readonly sample: () => void;
  /** Its metrics follow those of the arena. */
  readonly archive?: ArchiveSlot;
}

interface SampleValue {
  readonly metricName?: string;
  readonly labels: Readonly<Record<string, string | number>>;
  readonly value: number;
}

/** The interface that Registry needs of a metric. */
interface Collected {
  readonly name: string;
  readonly help: string;
  readonly type: 'counter' | 'gauge' | 'histogram' | 'summary';
  readonly values: readonly SampleValue[];
}

interface Collector {
  get(): Promise<object>;
}

export class Metrics {
  readonly #options: MetricsOptions;
  /** Created at the first scrape: measuring the event loop wakes it 200 times a second. */
  #eventLoop: EventLoopDelay | null = null;
  #delay: DelaySample = { quantiles: [], maxSeconds: 0, count: 0, sumSeconds: 0 };
  #registry: Promise<Registry> | null = null;
  #closeServer: () => Promise<void> = async () => undefined;

  constructor(options: MetricsOptions) {
    this.#options = options;
  }

  /** All metrics in the Prometheus text format, version 0.0.4. */
  async metricsText(): Promise<string> {
    this.#eventLoop ??= this.#options.backend.eventLoopDelay();
    this.#registry ??= this.#load();
    const registry = await this.#registry;
    this.#options.sample();
    this.#delay = this.#eventLoop.sample();
    const text = await registry.metrics();
    return text + ((await this.#options.archive?.running?.metricsText()) ?? '');
  }

  /**
   * Opens the port if the options name one. `notReadyBecause` returns the reason why requests
   * cannot be served, or null. Throws THEMIS_PORT_UNAVAILABLE.
   */
  async listen(
    { metricsPort: port, metricsHost: host }: ValidatedOptions,
    notReadyBecause: () => string | null,
  ): Promise<void> {
    if (port === undefined) return;
    const metricsText = () => this.metricsText();
    const server = await startMetricsServer({ port, host, metricsText, notReadyBecause });
    this.#closeServer = () => server.close();
  }

  /** Stops the measurement of the event loop, and closes the port. */
  async close(): Promise<void> {
    this.#eventLoop?.stop();
    await this.#closeServer();
  }

  async #load(): Promise<Registry> {
    const { Registry } = await import('prom-client');
    const registry = new Registry();
    const { arena, backend } = this.#options;
    const kernel = backend.kernel.kernel.name;
    const version = packageVersion();
    const register = (name: string, collect: () => Collected): void => {
      registerIn(registry, name, collect);
    };
    const registerGauge = (name: string, help: string, values: () => SampleValue[]): void => {
      register(name, () => ({ name, help, type: 'gauge', values: values() }));
    };
    registerArena(registry, arena);
    registerGauge('themis_build_info', 'Version and kernel in use; always 1.', () => [
      { labels: { kernel, version }, value: 1 },
    ]);
    registerGauge(
      'themis_eventloop_delay_max_seconds',
      'Longest delay of the main event loop since the last scrape.',
      () => [{ labels: {}, value: this.#delay.maxSeconds }],
    );
    register('themis_eventloop_delay_seconds', () => collectedDelay(this.#delay));
    return registry;
  }
}

/** The series of an arena alone, in the same format. */
export async function arenaText(arena: MetricsArena): Promise<string> {
  const { Registry } = await import('prom-client');
  const registry = new Registry();
  registerArena(registry, arena);
  return registry.metrics();
}

function registerArena(registry: Registry, arena: MetricsArena): void {
  for (const name of arena.names()) registerIn(registry, name, () => collectedOf(arena.read(name)));
}

function registerIn(registry: Registry, name: string, collect: () => Collected): void {
  const named = { name, get: async () => collect() };
  const collector: Collector = named;
  registry.registerMetric(collector as Metric);
}

function collectedOf({ name, help, kind, series }: MetricFamily): Collected {
  if (kind !== 'histogram') return { name, help, type: kind, values: series.map(plain) };
  return { name, help, type: kind, values: series.flatMap((one) => buckets(name, one)) };
}

function plain({ labels, value }: MetricSeries): SampleValue {
  return { labels, value };
}

/** Counts become cumulative here; the count is the last bucket, so the two always agree. */
function buckets(name: string, { labels, bounds, counts, value }: MetricSeries): SampleValue[] {
  let total = 0;
  const values: SampleValue[] = counts.map((count, bucket) => {
    total += count;
    const le = bounds[bucket] ?? '+Inf';
    return { metricName: `${name}_bucket`, labels: { ...labels, le }, value: total };
  });
  values.push({ metricName: `${name}_sum`, labels, value });
  values.push({ metricName: `${name}_count`, labels, value: total });
  return values;
}

function collectedDelay(delay: DelaySample): Collected {
  const name = 'themis_eventloop_delay_seconds';
  const help = 'Delay of the main event loop; quantiles since the last scrape.';
  const values: SampleValue[] = delay.quantiles.map(({ quantile, seconds }) => ({
    labels: { quantile },
    value: seconds,
  }));
  values.push({ metricName: `${name}_sum`, labels: {}, value: delay.sumSeconds });
  values.push({ metricName: `${name}_count`, labels: {}, value: delay.count });
  return { name, help, type: 'summary', values };
}
