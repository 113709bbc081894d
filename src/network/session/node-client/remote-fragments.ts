/** Fragments of large values at a node behind a connection. */
import { isThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { pause, retrying } from '../../../runtime/io/index.ts';
import type { ExpectedFragment, FragmentName } from '../../../storage/device/index.ts';
import type { FragmentNode, SealedBytes } from '../../../store/contract/index.ts';
import { freeReceived } from '../../frames/index.ts';
import type { CallPolicy } from '../../resilience/index.ts';
import { type Answered, callOf } from '../calls/binding.ts';
import { methods } from '../calls/table.ts';
import type { RemoteNode } from './remote-node.ts';

export interface RemoteFragmentsDeps {
  readonly remote: RemoteNode;
  /** See FragmentNode. */
  readonly isLeaving: boolean;
  readonly lossMark: () => string;
  /** Whether the node's heartbeats arrive; on a busy machine they may pause briefly. */
  readonly isHeard: () => boolean;
  readonly policy: CallPolicy;
}

/** Invariant: every call is safe to repeat, so a lost connection is retried. */
export class RemoteFragments implements FragmentNode {
  readonly #deps: RemoteFragmentsDeps;
  #heardMs = Number.NEGATIVE_INFINITY;

  /** Reconnects and repeats the call for `fragmentNodeSilentMs` at most. */
  readonly #call: Answered = (work) => {
    const { remote, policy } = this.#deps;
    const { clock, timers } = policy;
    const beganMs = clock.monotonicMs();
    const failed = (error: unknown): Promise<void> => {
      const isLost =
        isThemisError(error, 'THEMIS_UNAVAILABLE') || isThemisError(error, 'THEMIS_CLOSED');
      const isLate = clock.monotonicMs() - beganMs > limits.fragmentNodeSilentMs;
      if (!isLost || isLate) throw error;
      return pause(timers, policy.jittered(limits.rpcReconnectMs));
    };
    return retrying(() => work(remote.caller()), failed);
  };

  readonly find: FragmentNode['find'] = callOf(this.#call, methods.findFragments);
  readonly verify = callOf(this.#call, methods.verifyFragments);
  readonly remove = callOf(this.#call, methods.removeFragments);
  readonly hasSnapshot = callOf(this.#call, methods.hasSnapshot);
  readonly space = callOf(this.#call, methods.fragmentSpace);
  readonly drop = callOf(this.#call, methods.dropFragment);

  constructor(deps: RemoteFragmentsDeps) {
    this.#deps = deps;
  }

  get node(): number {
    return this.#deps.remote.number;
  }

  get lossMark(): string {
    return this.#deps.lossMark();
  }

  get isLeaving(): boolean {
    return this.#deps.isLeaving;
  }

  get isReachable(): boolean {
    const { policy, isHeard } = this.#deps;
    const nowMs = policy.clock.monotonicMs();
    if (isHeard()) this.#heardMs = nowMs;
    return nowMs - this.#heardMs <= limits.fragmentNodeSilentMs;
  }

  append(name: FragmentName, { memory, offset, bytes, isWanted }: SealedBytes): Promise<void> {
    const sealed = memory.bytes.subarray(offset, offset + bytes);
    // The node verifies the fragment, so it refuses memory that has changed in a send queue.
    return this.#call(async (caller) => {
      if (isWanted?.() !== false) await caller.call(methods.appendFragment, name, sealed);
    });
  }

  async read(
    expected: ExpectedFragment,
    bytes: number,
    use: (sealed: Uint8Array) => void,
  ): Promise<boolean> {
    const sealed = await this.#call((caller) => caller.call(methods.readFragment, expected, bytes));
    if (sealed?.length !== bytes) return false;
    use(sealed);
    freeReceived(sealed);
    return true;
  }
}
