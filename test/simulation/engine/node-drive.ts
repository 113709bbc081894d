/** The drive of one node, as its files and as LevelDB see it. It fails, fills up and is mended. */

import { shardFolder } from '../../../src/cluster/replica/index.ts';
import { ThemisError } from '../../../src/runtime/base/index.ts';
import type { RandomStream } from '../../../src/runtime/io/index.ts';
import { stateDirectory } from '../../../src/store/core/folder/state-copy.ts';
import type { EngineDisk } from './engine-disk.ts';

const stateErrors = ['THEMIS_IO', 'THEMIS_STATE_CORRUPT', 'THEMIS_DISK_FULL'] as const;

export class NodeDrive {
  readonly #disk: () => EngineDisk;
  readonly #folder: string;
  readonly #groups: number;

  /** `disk`: the one of now, as every crash leaves another. */
  constructor(disk: () => EngineDisk, folder: string, groups: number) {
    this.#disk = disk;
    this.#folder = folder;
    this.#groups = groups;
  }

  /** It has no space, neither for the log nor for states. */
  fill(): void {
    const full = new ThemisError('THEMIS_DISK_FULL', 'as simulated');
    this.#disk().fillDrive(this.#folder);
    for (const path of this.#states()) this.#disk().failState(path, full, false);
  }

  empty(): void {
    this.#disk().emptyDrive(this.#folder);
    for (const path of this.#states()) this.#disk().mendState(path);
  }

  /** LevelDB refuses to write a state; returns what happened, and how it ends. */
  failState(draw: RandomStream): { readonly text: string; readonly mend: () => void } {
    const path = this.#stateOf(draw.below(this.#groups));
    const code = stateErrors[draw.below(stateErrors.length)] ?? 'THEMIS_IO';
    const opens = draw.chance(0.5);
    this.#disk().failState(path, new ThemisError(code, 'as simulated'), opens);
    const text = `${path} fails with ${code}${opens ? '' : ', and does not open'}`;
    return { text, mend: () => this.#disk().mendState(path) };
  }

  /** Damages one record, unnoticed; returns what happened, or null. */
  damageRecord(keys: number, draw: RandomStream): string | null {
    const path = this.#stateOf(1 + draw.below(this.#groups - 1));
    const key = `k${draw.below(keys)}`;
    const isDone = this.#disk().damageRecord(path, key);
    return isDone ? `the record of ${key} in ${path} is damaged` : null;
  }

  #states(): string[] {
    return Array.from({ length: this.#groups }, (_, group) => this.#stateOf(group));
  }

  #stateOf(group: number): string {
    return stateDirectory(shardFolder(this.#folder, group));
  }
}
