/**
 * A store's workload on its devices, decided by a seed: appends in groups, deletes, compactions
 * that follow from them, a device that is emptied and replaced. It records the acknowledged
 * fragments.
 */
import { must } from '../../src/runtime/base/index.ts';
import { type FileSystem, type RandomStream, seededRandom } from '../../src/runtime/io/index.ts';
import type { DeviceGeneration, FragmentName } from '../../src/storage/device/index.ts';
import type { MemoryFileSystem } from '../doubles/index.ts';
import { append, type Opened, openSet } from '../storage/device/device-fixture.ts';

/** Small, so that volumes fill and are recycled. */
export const workloadVolumeBytes = 96 * 1024;

export interface PromisedFragment {
  readonly name: FragmentName;
  readonly bytes: number;
  readonly path: string;
}

export interface DeviceWorkloadOptions {
  readonly seed: number;
  readonly operations: number;
  /** Folders are removed behind the store's back, on the file system below. */
  readonly below: MemoryFileSystem;
  /** Called between two operations. */
  readonly between: () => Promise<void>;
}

export class DeviceWorkload {
  readonly #options: DeviceWorkloadOptions;
  readonly #random: RandomStream;
  /** Acknowledged, and not given up. */
  readonly #promised = new Map<string, PromisedFragment>();
  #counter = 0;
  #copies = 0;
  #replaced = 0;

  constructor(options: DeviceWorkloadOptions) {
    this.#options = options;
    this.#random = seededRandom(options.seed).stream('devices');
  }

  /** Fragments that must be readable after a power cut now. */
  promised(): PromisedFragment[] {
    return [...this.#promised.values()];
  }

  /** Totals of the run: steps of compaction, devices replaced. */
  history(): { readonly copies: number; readonly replaced: number } {
    return { copies: this.#copies, replaced: this.#replaced };
  }

  /** Errors of appends are noted by not promising anything; others end the run. */
  async run(fileSystem: FileSystem): Promise<void> {
    const opened = await openSet(fileSystem, { volumeBytes: workloadVolumeBytes });
    const generation = await opened.set.startGeneration(0);
    for (let i = 0; i < this.#options.operations; i++) {
      const drawn = this.#random.below(16);
      if (drawn < 9) await this.#append(opened, generation);
      else if (drawn < 15) this.#forget(opened);
      else await this.#replace(opened);
      if (this.#random.chance(0.5)) await opened.set.idle();
      await this.#options.between();
    }
    // Nothing is left to compact, so that opening it again moves nothing.
    await opened.set.idle();
    this.#copies = opened.threads.ran.filter((task) => task === 'copy').length;
    await opened.set.close();
    await this.#options.between();
  }

  async #append({ set }: Opened, { generation }: DeviceGeneration): Promise<void> {
    const count = 1 + this.#random.below(4);
    await Promise.all(
      Array.from({ length: count }, async () => {
        const device = set.devices[this.#random.below(set.devices.length)];
        if (device === undefined) return;
        const blob = generation * 2 ** 32 + this.#counter++;
        const name = { blob, stripe: 0, number: this.#random.below(6) };
        const bytes = 1 + this.#random.below(this.#random.chance(0.7) ? 9_000 : 40_000);
        const { path } = device;
        const error = await append(set, device.number, name, bytes);
        if (error === null) this.#promised.set(keyOf(name), { name, bytes, path });
      }),
    );
  }

  #forget({ set }: Opened): void {
    for (const { name } of this.promised()) {
      if (!this.#random.chance(0.4)) continue;
      this.#promised.delete(keyOf(name));
      set.forgetBlob(name.blob, 1, 6);
    }
  }

  /** A device is lost, and its emptied folder becomes another one. */
  async #replace({ set }: Opened): Promise<void> {
    const { below } = this.#options;
    const lost = must(set.devices[this.#random.below(set.devices.length)], 'a device');
    const { number, path } = lost;
    for (const [key, promised] of this.#promised) {
      if (promised.path === path) this.#promised.delete(key);
    }
    this.#replaced++;
    below.removeTree(path);
    below.makeDirectory(path);
    below.syncDirectory('/dev');
    await set.probe();
    await set.replaceDevice(number, path);
    await set.idle();
  }
}

export function keyOf({ blob, stripe, number }: FragmentName): string {
  return `${blob}/${stripe}/${number}`;
}
