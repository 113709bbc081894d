/** The change feed of a store with one log. */
import type { ReplicatedLog } from '../consensus/index.js';
import type { ChangeFeed, ChangePage, ChangePlace } from '../shard/index.js';
import type { KeyRange } from '../state/index.js';
import type { Backend } from './backend/backend.js';
import type { StateClient } from './backend/state-client.js';
import type { StateReader } from './backend/state-reader.js';

/** Reads the commands from a position up to a committed version. */
export type ReadChanges = (
  place: ChangePlace,
  range: KeyRange,
  upTo: number,
) => Promise<ChangePage>;

export interface StoreChangesDeps {
  readonly log: Pick<ReplicatedLog, 'committedIndex'>;
  readonly reader: Pick<StateReader, 'newestVersions'>;
  readonly state: Pick<StateClient, 'whenApplied'>;
  readonly backend: Pick<Backend, 'hold'>;
  readonly readChanges: ReadChanges;
}

interface FollowedStore {
  follow(listener: () => void): () => void;
}

export class StoreChanges implements ChangeFeed {
  readonly #store: FollowedStore;
  readonly #deps: StoreChangesDeps;

  constructor(store: FollowedStore, parts: StoreChangesDeps) {
    this.#store = store;
    this.#deps = parts;
  }

  get version(): number {
    return this.#deps.log.committedIndex;
  }

  read(place: ChangePlace, range: KeyRange): Promise<ChangePage> {
    return this.#deps.readChanges(place, range, this.version);
  }

  async areGone(keys: readonly Uint8Array[]): Promise<boolean[]> {
    const { state, reader } = this.#deps;
    await state.whenApplied(this.version);
    return (await reader.newestVersions(keys)).map((version) => version === 0);
  }

  follow(listener: () => void): () => void {
    return this.#store.follow(listener);
  }

  hold(): () => void {
    return this.#deps.backend.hold();
  }
}
