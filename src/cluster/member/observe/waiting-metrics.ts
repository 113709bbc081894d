/** The gauges that alerts need from a node that has not opened its shards, as without a majority. */

import { DiskGauge, diskFamilies } from '../../../runtime/slo/index.js';
import { MetricsArena } from '../../../runtime/telemetry/index.js';
import type { Health } from '../../../store/contract/index.js';
import {
  defineHealthGauges,
  scrapeOf,
  scrapeText,
  unjudgedNode,
} from '../../../store/core/index.js';
import type { NodeEnvironment } from '../node-links.js';

export class WaitingMetrics {
  readonly #arena = new MetricsArena();
  readonly #showHealth = defineHealthGauges(this.#arena);
  readonly #disk: DiskGauge | null;

  constructor({ machine: { host }, clock, timers }: NodeEnvironment, directory: string) {
    this.#disk = host === undefined ? null : new DiskGauge({ host, directory, clock, timers });
  }

  async text(health: Health | null): Promise<string> {
    await this.#disk?.measure();
    this.#showHealth(health ?? unjudgedNode);
    return scrapeText(scrapeOf(this.#arena, diskFamilies(this.#disk)));
  }
}
