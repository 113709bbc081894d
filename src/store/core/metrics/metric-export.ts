/**
 * Hands metrics to prom-client: to a Registry of our own that writes the text, or to that of an
 * application. The first text loads prom-client, which would add a third to the load time.
 */
import type { Metric } from 'prom-client';
import { ThemisError } from '../../../runtime/base/index.ts';
import type { MetricsRegistry } from '../../../runtime/config/index.ts';
import { setImmediate } from '../../../runtime/io/index.ts';
import type {
  Collected,
  MetricFamily,
  MetricSeries,
  MetricsArena,
  SampleValue,
  Scrape,
} from '../../../runtime/telemetry/index.ts';

/** Lines that are written in one tick: about half a millisecond. */
const linesAtOnce = 150;
/** The fixed cost of a metric family, in lines. */
const familyLines = 4;
/**
 * Without this field, prom-client adds an object to a WeakMap for each line, which slows garbage
 * collection.
 */
const sharedLabels = {};

export function nextTick(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

export function scrapeOf(arena: MetricsArena, others: readonly MetricFamily[] = []) {
  const scrape = new Map<string, () => Collected>();
  for (const name of arena.names()) scrape.set(name, () => collectedOf(arena.read(name)));
  for (const family of others) scrape.set(family.name, () => collectedOf(family));
  return scrape;
}

/** The Prometheus text format, version 0.0.4. */
export async function scrapeText(scrape: Scrape): Promise<string> {
  const { Registry } = await import('prom-client');
  const registry = new Registry();
  let [text, lines] = ['', 0];
  await nextTick();
  for (const [name, collect] of scrape) {
    const { values, ...family } = collect();
    let isFirst = true;
    for (const slice of slicesOf(values)) {
      const metric: object = { name, get: async () => ({ ...family, values: slice }) };
      registry.removeSingleMetric(name);
      registry.registerMetric(metric as Metric);
      const part = await registry.getSingleMetricAsString(name);
      // Only the first slice keeps the lines HELP and TYPE.
      text += isFirst ? part : part.slice(part.indexOf('\n', part.indexOf('\n') + 1));
      isFirst = false;
      lines += familyLines + slice.length;
      if (lines < linesAtOnce) continue;
      lines = 0;
      await nextTick();
    }
    text += '\n\n';
  }
  return text.slice(0, -1);
}

/** At least one slice, which may be empty. */
function* slicesOf(values: Iterable<SampleValue>): Generator<object[]> {
  let slice: object[] = [];
  for (const { metricName, labels, value } of values) {
    if (slice.length === linesAtOnce) {
      yield slice;
      slice = [];
    }
    slice.push({ metricName, labels, value, sharedLabels });
  }
  yield slice;
}

/** The series of an arena alone. */
export function arenaText(arena: MetricsArena): Promise<string> {
  return scrapeText(scrapeOf(arena));
}

export function familiesText(families: readonly MetricFamily[]): Promise<string> {
  return scrapeText(new Map(families.map((family) => [family.name, () => collectedOf(family)])));
}

interface RegisteredStore {
  readonly store: string;
  readonly scrape: () => Promise<Scrape>;
}

/** One metric of an application's registry, with the series of all stores that have it. */
class SharedMetric {
  /** Mutable, because a registry in the OpenMetrics format strips the suffix `_total`. */
  name: string;
  readonly type: Collected['type'];
  readonly help: string;
  /** For prom-client's AggregatorRegistry. */
  readonly aggregator = 'sum';
  readonly stores = new Set<RegisteredStore>();
  readonly #family: string;

  constructor({ name, help, type }: Collected) {
    [this.#family, this.name, this.help, this.type] = [name, name, help, type];
  }

  async get(): Promise<Collected & { readonly aggregator: string }> {
    const ofStores = [...this.stores].map(async ({ store, scrape }) => {
      const values = (await scrape()).get(this.#family)?.().values ?? [];
      return Array.from(values, (value) => ({ ...value, labels: { ...value.labels, store } }));
    });
    const values = (await Promise.all(ofStores)).flat();
    const { name, help, type, aggregator } = this;
    return { name, help, type, values, aggregator };
  }

  /** Does nothing: the store owns the values, so `resetMetrics` must not change them. */
  reset(): void {}
}

/** Series of the process itself are left to the application's default metrics. */
const ownFamily = /^themis(?:db)?_/;

/**
 * Adds the metrics of a store to a registry, with the label `store`, until the returned function is
 * called. Throws THEMIS_CONFIG_INVALID if the registry has another metric of such a name.
 */
export async function register(
  registry: MetricsRegistry,
  location: string,
  scrape: () => Promise<Scrape>,
): Promise<() => void> {
  const families = [...(await scrape())].filter(([name]) => ownFamily.test(name));
  const known = families.map(([name]) => registry.getSingleMetric(name));
  const taken = families.find((_, at) => known[at] && !(known[at] instanceof SharedMetric));
  if (taken !== undefined) {
    const message = `registry has a metric ${taken[0]} already; remove it, or give another registry.`;
    throw new ThemisError('THEMIS_CONFIG_INVALID', message);
  }
  const others = known.flatMap((one) => (one instanceof SharedMetric ? [...one.stores] : []));
  let store = location;
  // Two clients of one cluster have the same location.
  for (let n = 2; others.some((other) => other.store === store); n++) store = `${location}#${n}`;
  const registered = { store, scrape: shared(scrape) };
  const metrics = families.map(([name, collect], at) => {
    const metric = known[at] instanceof SharedMetric ? known[at] : new SharedMetric(collect());
    if (metric.stores.size === 0) registry.registerMetric(metric as never);
    metric.stores.add(registered);
    return [name, metric] as const;
  });
  return () => {
    for (const [name, metric] of metrics) {
      metric.stores.delete(registered);
      const isOurs = registry.getSingleMetric(name) === metric;
      if (isOurs && metric.stores.size === 0) registry.removeSingleMetric(name);
    }
  };
}

/** A registry collects all of its metrics concurrently; they share one scrape. */
function shared(scrape: () => Promise<Scrape>): () => Promise<Scrape> {
  let pending: Promise<Scrape> | null = null;
  return () => {
    pending ??= scrape().finally(() => {
      pending = null;
    });
    return pending;
  };
}

function collectedOf({ name, help, kind, series }: MetricFamily): Collected {
  if (kind !== 'histogram') return { name, help, type: kind, values: series.map(plain) };
  return { name, help, type: kind, values: buckets(name, series) };
}

function plain({ labels, value }: MetricSeries): SampleValue {
  return { labels, value };
}

/** Counts become cumulative here; the count is the last bucket, so the two always agree. */
function* buckets(name: string, series: readonly MetricSeries[]): Generator<SampleValue> {
  const metricName = `${name}_bucket`;
  for (const { labels, bounds, counts, value } of series) {
    let total = 0;
    for (let bucket = 0; bucket < counts.length; bucket++) {
      total += counts[bucket] as number;
      yield { metricName, labels: { ...labels, le: bounds[bucket] ?? '+Inf' }, value: total };
    }
    yield { metricName: `${name}_sum`, labels, value };
    yield { metricName: `${name}_count`, labels, value: total };
  }
}
