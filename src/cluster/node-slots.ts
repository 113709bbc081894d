/**
 * Shards that a cluster gets while its nodes run. Each node makes a place for them as soon as the
 * directory has them; the node that leads the metadata shard moves slots to them.
 */
import { isThemisError, messageOf, ThemisError } from '../base/index.js';
import { systemFailure } from '../io/index.js';
import type { NodeEngine } from '../node/index.js';
import type { RoutedStore } from '../router/index.js';
import type { MembershipRecord } from './membership-record.js';
import { SlotMover } from './slot-mover.js';

export interface NodeSlotsDeps {
  readonly record: MembershipRecord;
  /** Null while the node does not serve. */
  readonly engine: () => NodeEngine | null;
  /** The shards of the cluster, as this node reaches them. */
  readonly store: () => Pick<RoutedStore, 'routeTo'>;
  /** Called with what is no error of a shard or a disk. */
  readonly failed: (error: unknown) => void;
}

/** A move that failed so often in a row is reported: fewer failures come with any new leader. */
const failuresMin = 3;

export class NodeSlots {
  readonly #deps: NodeSlotsDeps;
  /** Of the move that this node continues, in a row. */
  #failures = 0;
  #failure = '';
  #isAdding = false;
  #isMoving = false;

  constructor(deps: NodeSlotsDeps) {
    this.#deps = deps;
  }

  /** The directory may have changed, or who leads it; what fails is tried at the next call. */
  look(): void {
    const engine = this.#deps.engine();
    if (engine === null) return;
    if (!this.#isAdding) {
      this.#isAdding = true;
      const added = this.#addGroups(engine).finally(() => {
        this.#isAdding = false;
      });
      this.#watch(added);
    }
    if (!this.#isMoving) {
      this.#isMoving = true;
      const moved = this.#moveSlots(engine).finally(() => {
        this.#isMoving = false;
      });
      this.#watch(moved);
    }
  }

  /** Why the slots of a shard that is split do not move, in sentences. */
  findings(): string[] {
    if (this.#failures < failuresMin) return [];
    return [`Slots do not move to the new shard, and are tried again: ${this.#failure}`];
  }

  #watch(work: Promise<void>): void {
    work.catch((error: unknown) => {
      // A full disk has room again, some day.
      const failure = systemFailure('Taking part in a new shard', error);
      if (!isThemisError(failure)) this.#deps.failed(error);
    });
  }

  async #addGroups(engine: NodeEngine): Promise<void> {
    const { record } = this.#deps;
    const founders = () => {
      return record.membership.shards.find(({ shard }) => shard === engine.groupCount)?.founders;
    };
    for (let next = founders(); next !== undefined; next = founders()) {
      await engine.addGroup(next);
    }
    const groups = engine.groupCount;
    // Only now a start that finds no journal of them takes that for damage.
    await record.update((own) => (own === null || own.groups >= groups ? own : { ...own, groups }));
  }

  async #moveSlots(engine: NodeEngine): Promise<void> {
    try {
      await this.#continueMove(engine);
      this.#failures = 0;
    } catch (error) {
      this.#failures += 1;
      this.#failure = messageOf(error);
      throw error;
    }
  }

  async #continueMove(engine: NodeEngine): Promise<void> {
    const known = await engine.directory();
    if (known === null || ((await known.read()).move?.phase ?? 'done') === 'done') return;
    const { store } = this.#deps;
    const directory = async () => {
      const found = await engine.directory();
      if (found !== null) return found;
      throw new ThemisError('THEMIS_NOT_LEADER', 'Another node leads the metadata shard.');
    };
    const leaderOf = (shard: number) => store().routeTo(shard).leader;
    await new SlotMover({ kernel: engine.kernel, directory, leaderOf }).run();
  }
}
