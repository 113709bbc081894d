/**
 * Shards that are added while the nodes run. Each node hosts a new shard as soon as the directory
 * lists it; the metadata leader moves slots to it.
 */

import { isThemisError, messageOf, ThemisError } from '../../../runtime/base/index.js';
import { systemFailure } from '../../../runtime/io/index.js';
import type { SplitReport } from '../../../store/contract/index.js';
import type { NodeEngine } from '../../replica/index.js';
import type { RoutedStore } from '../../router/index.js';
import type { MembershipRecord } from './membership-record.js';
import { SlotMover } from './slot-mover.js';

export interface NodeSlotsDeps {
  readonly record: MembershipRecord;
  /** Null while the node does not serve. */
  readonly engine: () => NodeEngine | null;
  /** The shards of the cluster, as this node reaches them. */
  readonly store: () => Pick<RoutedStore, 'routeTo'>;
  /** Called with errors that come from neither a shard nor a disk. */
  readonly failed: (error: unknown) => void;
}

/** Consecutive failures before a move is reported; any change of leader can cause fewer. */
const failuresMin = 3;

export class NodeSlots {
  readonly #deps: NodeSlotsDeps;
  /** Consecutive failures of the current move. */
  #failures = 0;
  #failure = '';
  /** Keys that the current attempt has copied. */
  #copied = 0;
  #isAdding = false;
  #isMoving = false;

  constructor(deps: NodeSlotsDeps) {
    this.#deps = deps;
  }

  /** Call when the directory or its leader may have changed. The next call retries a failure. */
  poll(): void {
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

  /** Why the slots of a splitting shard do not move, as sentences. */
  findings(): string[] {
    if (this.#failures < failuresMin) return [];
    return [`Slots do not move to the new shard, and are tried again: ${this.#failure}`];
  }

  /** Undefined unless a shard is being split. */
  report(): SplitReport | undefined {
    const move = this.#deps.record.current?.move;
    if (move === undefined || move.phase === 'done') return undefined;
    const failure = this.#failures === 0 ? null : this.#failure;
    return { from: move.from, to: move.to, phase: move.phase, keys: this.#copied, failure };
  }

  #watch(work: Promise<void>): void {
    work.catch((error: unknown) => {
      // The next call retries: a full disk may have space by then.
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
    // From here on, a start treats a missing journal of these groups as damage.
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
    this.#copied = 0;
    const copied = (keys: number): void => {
      this.#copied += keys;
    };
    await new SlotMover({ kernel: engine.kernel, directory, leaderOf, copied }).run();
  }
}
