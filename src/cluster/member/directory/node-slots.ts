/**
 * Shards that are added while the nodes run. Each node hosts a new shard as soon as the directory
 * lists it; the metadata leader moves slots to it.
 */

import type { SlotMove } from '../../../protocols/metadata/index.ts';
import { messageOf, ThemisError } from '../../../runtime/base/index.ts';
import { systemFailure } from '../../../runtime/io/index.ts';
import type { SplitReport } from '../../../store/contract/index.ts';
import type { NodeEngine } from '../../replica/index.ts';
import { Duty, type NodeContext } from './node-context.ts';
import { SlotMover } from './slot-mover.ts';

type SlotsContext = Pick<NodeContext, 'record' | 'readyEngine' | 'store' | 'fail' | 'environment'>;

/** Consecutive failures before a move is reported as stuck. A failover alone causes fewer. */
const failuresMin = 3;

/** Invariant: this node adds one group at a time, in order, and runs at most one `SlotMover`. */
export class NodeSlots {
  readonly #node: SlotsContext;
  readonly #adding: Duty;
  readonly #moving: Duty;
  /** Consecutive failures of the current move. */
  #failures = 0;
  #failure = '';
  /** The newest attempt, for as long as this node leads the metadata shard. */
  #attempt: { readonly move: SlotMove; readonly mover: SlotMover } | null = null;
  /** The new shard of the last split that this node has ended. */
  #filled = 0;

  constructor(node: SlotsContext) {
    this.#node = node;
    this.#adding = new Duty(node, 'The creation of a replica');
    this.#moving = new Duty(node, 'The move of slots');
  }

  /** Call when the directory or its leader may have changed. The next call retries a failure. */
  poll(): void {
    const engine = this.#node.readyEngine;
    if (engine === null) return;
    this.#adding.run(() => this.#addGroups(engine).catch(throwAsRetryable));
    this.#moving.run(() => this.#moveSlots(engine).catch(throwAsRetryable));
  }

  /** Why the slots of a splitting shard do not move, as sentences. */
  findings(): string[] {
    if (this.#failures < failuresMin) return [];
    return [`Slots do not move to the new shard, and are tried again: ${this.#failure}`];
  }

  /** Undefined unless a shard is being split. */
  report(): SplitReport | undefined {
    const failure = this.#failures === 0 ? null : this.#failure;
    // The node's copy of the directory lags, and lacks the move if gossip has brought it.
    if (this.#attempt !== null) {
      const { move, mover } = this.#attempt;
      return { from: move.from, to: move.to, ...mover.progress.report, failure };
    }
    const move = this.#node.record.current?.move;
    if (move === undefined || move.phase === 'done' || move.to <= this.#filled) return undefined;
    return { from: move.from, to: move.to, phase: move.phase, keys: 0, total: null, failure };
  }

  async #addGroups(engine: NodeEngine): Promise<void> {
    const { record } = this.#node;
    const founders = () => {
      return record.membership.shards.find(({ shard }) => shard === engine.groupCount)?.founders;
    };
    for (let next = founders(); next !== undefined; next = founders()) {
      await engine.node.addGroup(next);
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
    const move = (await known?.read())?.move;
    if (move === undefined || move.phase === 'done') {
      this.#attempt = null;
      return;
    }
    const directory = async () => {
      const found = await engine.directory();
      if (found !== null) return found;
      throw new ThemisError('THEMIS_NOT_LEADER', 'Another node leads the metadata shard.');
    };
    const leaderOf = (shard: number) => this.#node.store().routeTo(shard).leader;
    const { kernel, background } = engine;
    const { events } = this.#node.environment;
    const mover = new SlotMover({ kernel, directory, leaderOf, background, events });
    this.#attempt = { move, mover };
    await mover.run();
    this.#attempt = null;
    this.#filled = move.to;
  }
}

/** An error of the disk does not stop the node: a full disk may have space at the next poll. */
function throwAsRetryable(error: unknown): never {
  throw systemFailure('Taking part in a new shard', error);
}
