/**
 * The metrics of a store or node, read only on request: the arena, the values that the engine keeps
 * anyway (room in the ring, lag), the objectives, and the process.
 */

import type { ValidatedOptions } from '../../../runtime/config/index.ts';
import { type ProcessUse, packageVersion } from '../../../runtime/io/index.ts';
import {
  monitorFamilies,
  type SloMonitor,
  type SloOptions,
  sloOf,
} from '../../../runtime/slo/index.ts';
import {
  type Collected,
  familyOf,
  gaugeOf,
  type MetricFamily,
  type MetricsArena,
  type Scrape,
} from '../../../runtime/telemetry/index.ts';
import type { ArchiveBinding } from '../../contract/index.ts';
import type { Backend } from '../backend/backend.ts';
import type { DelaySample, EventLoopDelay } from '../backend/event-loop-delay.ts';
import { nextTick, scrapeOf, scrapeText } from './metric-export.ts';

export interface MetricsOptions {
  readonly arena: MetricsArena;
  readonly backend: Pick<Backend, 'kernel' | 'eventLoopDelay' | 'host' | 'background'>;
  readonly monitor: SloMonitor;
  /** Called before each scrape: sets the gauges of numbers that are kept elsewhere. */
  readonly sample: () => void;
  /** Its metrics follow those of the arena. */
  readonly archive?: ArchiveBinding | undefined;
  /** Metric families whose set of series changes at run time. */
  readonly families?: () => readonly MetricFamily[];
}

export class Metrics {
  readonly monitor: SloMonitor;
  readonly #options: MetricsOptions;
  /** Created at the first scrape: measuring the event loop wakes it 200 times a second. */
  #eventLoop: EventLoopDelay | null = null;
  #closeServer: () => Promise<void> = async () => undefined;

  constructor(options: MetricsOptions) {
    this.#options = options;
    this.monitor = options.monitor;
  }

  /** All metrics in the Prometheus text format, version 0.0.4. */
  async metricsText(): Promise<string> {
    return scrapeText(await this.scrape());
  }

  async scrape(): Promise<Scrape> {
    const { arena, backend, monitor, sample, families, archive } = this.#options;
    this.#eventLoop ??= backend.eventLoopDelay();
    sample();
    const delay = this.#eventLoop.sample();
    // Yield between the steps: at 64 shards each takes milliseconds until V8 has optimized it.
    await nextTick();
    const ofArchive = archive?.running?.metrics();
    const sampled = [
      ...(families?.() ?? []),
      ...(ofArchive?.names().map((name) => ofArchive.read(name)) ?? []),
    ];
    await nextTick();
    const [measured, use] = await Promise.all([monitorFamilies(monitor), backend.host?.process()]);
    await nextTick();
    const build = { kernel: backend.kernel.kernel.name, version: packageVersion() };
    const longest = 'Longest delay of the main event loop since the last scrape.';
    const scrape = scrapeOf(arena, [
      ...sampled,
      ...measured,
      backend.background.family(),
      ...(use === undefined ? [] : processFamilies(use)),
      familyOf('themis_build_info', 'Version and kernel in use; always 1.', [[build, 1]]),
      gaugeOf('themis_eventloop_delay_max_seconds', longest, delay.maxSeconds),
    ]);
    return scrape.set('themis_eventloop_delay_seconds', () => collectedDelay(delay));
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
    const slo = (options: SloOptions) => sloOf(this.monitor, options);
    const pages = { metricsText: () => this.metricsText(), slo };
    const { startMetricsServer } = await import('./metrics-server.ts');
    const server = await startMetricsServer({ port, host, ...pages, notReadyBecause });
    this.#closeServer = () => server.close();
  }

  /** Stops the measurements, saves the windows of the objectives, and closes the port. */
  async close(): Promise<void> {
    this.#eventLoop?.stop();
    await Promise.all([this.monitor.close(), this.#closeServer()]);
  }
}

/** The names that Prometheus' client libraries use. */
function processFamilies(use: ProcessUse): MetricFamily[] {
  const { userSeconds: user, systemSeconds: system, descriptors } = use;
  const processor = (name: string, help: string, seconds: number): MetricFamily => {
    return familyOf(`process_${name}_seconds_total`, help, [[{}, seconds]]);
  };
  return [
    processor('cpu', 'Processor time of all threads.', user + system),
    processor('cpu_user', 'Processor time in user mode.', user),
    processor('cpu_system', 'Processor time in the kernel.', system),
    gaugeOf('process_resident_memory_bytes', 'Memory of the process in RAM.', use.residentBytes),
    gaugeOf('process_start_time_seconds', 'Start of the process since 1970.', use.startSeconds),
    gaugeOf('process_open_fds', 'Open file descriptors.', descriptors?.open),
    gaugeOf('process_max_fds', 'Limit of open file descriptors.', descriptors?.max),
    gaugeOf('nodejs_heap_size_used_bytes', 'Heap of the main thread in use.', use.heapBytes),
  ];
}

function collectedDelay(delay: DelaySample): Collected {
  const name = 'themis_eventloop_delay_seconds';
  const help = 'Delay of the main event loop; quantiles since the last scrape.';
  const values = [
    ...delay.quantiles.map(({ quantile, seconds }) => ({ labels: { quantile }, value: seconds })),
    { metricName: `${name}_sum`, labels: {}, value: delay.sumSeconds },
    { metricName: `${name}_count`, labels: {}, value: delay.count },
  ];
  return { name, help, type: 'summary', values };
}
