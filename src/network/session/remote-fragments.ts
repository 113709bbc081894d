/** Fragments of large values at a node behind a connection. */
import { isThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import { pause } from '../../runtime/io/index.js';
import type { ExpectedFragment, FragmentName } from '../../storage/device/index.js';
import type { FragmentNode, SealedBytes, SealedRoom } from '../../store/contract/index.js';
import { type Caller, remoteCalls } from '../frames/index.js';
import type { CallPolicy } from '../resilience/index.js';
import { methods } from './calls.js';
import { type FragmentCalls, fragmentCalls, fragmentName } from './fragment-calls.js';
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

export class RemoteFragments implements FragmentNode {
  readonly #deps: RemoteFragmentsDeps;
  readonly #calls: FragmentCalls = remoteCalls(fragmentCalls, (work) => this.#call(work));
  readonly find = this.#calls.find;
  readonly verify = this.#calls.verify;
  readonly hasSnapshot = this.#calls.hasSnapshot;
  readonly drop = this.#calls.drop;
  readonly remove = this.#calls.remove;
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
    return this.#call((caller) => {
      const body = caller.begin(methods.appendFragment);
      fragmentName.write(body, name);
      body.rest(memory.bytes.subarray(offset, offset + bytes));
      return caller.read(() => undefined);
    });
  }

  read(expected: ExpectedFragment, { slab, offset, bytes }: SealedRoom): Promise<boolean> {
    return this.#call((caller) => {
      const body = caller.begin(methods.readFragment);
      fragmentName.write(body, expected);
      body.varint(expected.digest);
      body.varint(bytes);
      return caller.read((answer) => {
        const sealed = answer?.rest();
        if (sealed?.length !== bytes) return false;
        slab.bytes.set(sealed, offset);
        return true;
      });
    });
  }

  /** Reconnects while the node is reachable; every call is safe to repeat. */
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
