/** The version of a shard that a snapshot holds. Only the node that held it can read it. */

import { harmless, type KeyRange } from '../../../runtime/base/index.ts';
import type { SlicePace } from '../../../runtime/io/index.ts';
import type { StoreCursor } from '../../../storage/state/index.ts';
import type { PendingVersion, ReadPoint, ShardService } from '../../../store/contract/index.ts';
import { WaitingCursor } from '../../../store/scans/index.ts';
import type { LaterWrites } from './later-writes.ts';

export interface HeldShard {
  readonly service: ShardService;
  /** The version, or a promise of it. */
  readonly held: number | Promise<number>;
  /** Committed writes that the version lacks. Set when the cut is taken. */
  readonly later: LaterWrites | null;
  getSync(key: Uint8Array): Buffer | undefined;
  getMany(
    keys: readonly Uint8Array[],
    keysOnly?: boolean,
    pace?: SlicePace,
  ): Promise<(Buffer | undefined)[]>;
  iterate(range: KeyRange): StoreCursor;
  release(): void;
}

export class HeldVersion implements HeldShard {
  readonly later = null;
  readonly service: ShardService;
  #held: number | PendingVersion;

  /** `held` is the result of the service's `hold`. */
  constructor(service: ShardService, held: number | PendingVersion) {
    this.service = service;
    this.#held = held;
    if (typeof held === 'number') return;
    held.then((version) => {
      this.#held = version;
    }, harmless('readers get the error'));
  }

  get held(): number | Promise<number> {
    return this.#held;
  }

  getSync(key: Uint8Array): Buffer | undefined {
    const held = this.#held;
    return this.service.getSync(key, typeof held === 'number' ? held : (held.proposed ?? null));
  }

  async getMany(keys: readonly Uint8Array[], keysOnly?: boolean): Promise<(Buffer | undefined)[]> {
    return this.service.getMany(keys, pointAt(await this.#held), keysOnly);
  }

  iterate(range: KeyRange): StoreCursor {
    const at = (version: number) => this.service.iterate(range, pointAt(version));
    return typeof this.#held === 'number' ? at(this.#held) : new WaitingCursor(this.#held.then(at));
  }

  release(): void {
    if (typeof this.#held === 'number') this.service.release(this.#held);
    else {
      this.#held.then((version) => this.service.release(version), harmless('nothing is held'));
    }
  }
}

export function pointAt(version: number): ReadPoint {
  return { kind: 'held', version };
}
