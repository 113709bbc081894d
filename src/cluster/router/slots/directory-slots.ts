/** The slot map, read from the leader of the metadata shard. */
import { readSlots, type SlotMap } from '../../../protocols/metadata/index.ts';
import type { ShardLeader } from '../routes/shard-leader.ts';
import type { SlotSource } from './followed-slots.ts';

/** Invariants: the version of the map never falls; concurrent refreshes share one read. */
export class DirectorySlots implements SlotSource {
  readonly isPolled = true;
  readonly #metadata: ShardLeader;
  #slots: SlotMap;
  #reading: Promise<void> | null = null;

  constructor(metadata: ShardLeader, slots: SlotMap) {
    this.#metadata = metadata;
    this.#slots = slots;
  }

  get slots(): SlotMap {
    return this.#slots;
  }

  refresh(): Promise<void> {
    this.#reading ??= this.#read().finally(() => {
      this.#reading = null;
    });
    return this.#reading;
  }

  async #read(): Promise<void> {
    const slots = await readSlots((key) => this.#metadata.get(key));
    if (slots !== null && slots.version > this.#slots.version) this.#slots = slots;
  }
}
