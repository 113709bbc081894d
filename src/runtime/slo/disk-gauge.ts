/** The disk space and the data of one folder. A disk that hangs delays a caller briefly at most. */

import { harmless } from '../base/index.ts';
import { limits } from '../config/index.ts';
import { type DiskSpace, type HostMeter, type Timing, within } from '../io/index.ts';

export interface DiskGaugeDeps extends Timing {
  readonly host: Pick<HostMeter, 'space' | 'usage'>;
  readonly directory: string;
}

export class DiskGauge {
  /** The last results; null until there is one. */
  space: DiskSpace | null = null;
  dataBytes: number | null = null;
  folderBytes: number | null = null;
  readonly #deps: DiskGaugeDeps;
  #measuring: Promise<void> | null = null;
  #walkedMs = Number.NEGATIVE_INFINITY;

  constructor(deps: DiskGaugeDeps) {
    this.#deps = deps;
  }

  /** The folder is walked once a minute, unless `isThorough`. Never rejects. */
  async measure(isThorough = false): Promise<void> {
    const isFirst = this.space === null && this.#measuring === null;
    const waitMs = isThorough || isFirst ? limits.sloDiskWaitMs : limits.sloScrapeWaitMs;
    if (isThorough) this.#walkedMs = Number.NEGATIVE_INFINITY;
    this.#measuring ??= this.#measure()
      .catch(harmless('the last results stay, and health reports a disk that fails'))
      .finally(() => {
        this.#measuring = null;
      });
    await within(this.#deps.timers, waitMs, this.#measuring);
  }

  async #measure(): Promise<void> {
    const { host, directory, clock } = this.#deps;
    this.space = await host.space(directory);
    if (clock.monotonicMs() - this.#walkedMs < limits.sloSaveMs) return;
    this.#walkedMs = clock.monotonicMs();
    const { dataBytes, folderBytes } = await host.usage(directory);
    this.dataBytes = dataBytes;
    this.folderBytes = folderBytes;
  }
}
