/** Fragments of large values at a node behind a connection. */
import { isThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import { pause } from '../../runtime/io/index.js';
import type { BlobExtent } from '../../storage/blob/index.js';
import type { ExpectedFragment, FragmentName } from '../../storage/device/index.js';
import type {
  FragmentNode,
  RepairFence,
  SealedBytes,
  SealedRoom,
} from '../../store/contract/index.js';
import type { Caller } from '../frames/index.js';
import type { CallPolicy } from '../resilience/index.js';
import { methods } from './calls/table.js';
import type { RemoteNode } from './remote-node.js';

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

  append(name: FragmentName, { memory, offset, bytes }: SealedBytes): Promise<void> {
    const sealed = memory.bytes.subarray(offset, offset + bytes);
    return this.#call((caller) => caller.call(methods.appendFragment, name, sealed));
  }

  async read(expected: ExpectedFragment, { slab, offset, bytes }: SealedRoom): Promise<boolean> {
    const sealed = await this.#call((caller) => caller.call(methods.readFragment, expected, bytes));
    if (sealed?.length !== bytes) return false;
    slab.bytes.set(sealed, offset);
    return true;
  }

  find(manifests: readonly Uint8Array[], fence?: RepairFence): Promise<Uint8Array[]> {
    return this.#call((caller) => caller.call(methods.findFragments, manifests, fence));
  }

  verify(first: number, end: number, manifest: Uint8Array): Promise<number> {
    return this.#call((caller) => caller.call(methods.verifyFragments, first, end, manifest));
  }

  remove(blobs: readonly BlobExtent[]): Promise<void> {
    return this.#call((caller) => caller.call(methods.removeFragments, blobs));
  }

  hasSnapshot(group: number): Promise<boolean> {
    return this.#call((caller) => caller.call(methods.hasSnapshot, group));
  }

  drop(name: FragmentName, fence: RepairFence): Promise<void> {
    return this.#call((caller) => caller.call(methods.dropFragment, name, fence));
  }

  /** Reconnects and repeats the call for `fragmentNodeSilentMs` at most. */
  async #call<T>(work: (caller: Caller) => Promise<T>): Promise<T> {
    const { remote, policy } = this.#deps;
    const { clock, timers } = policy;
    const beganMs = clock.monotonicMs();
    for (;;) {
      try {
        return await work(remote.caller());
      } catch (error) {
        const isLost =
          isThemisError(error, 'THEMIS_UNAVAILABLE') || isThemisError(error, 'THEMIS_CLOSED');
        const isLate = clock.monotonicMs() - beganMs > limits.fragmentNodeSilentMs;
        if (!isLost || isLate) throw error;
      }
      await pause(timers, policy.jittered(limits.rpcReconnectMs));
    }
  }
}
