/** Links between the nodes of one process: direct calls, and queues in memory. */

import { noGuard } from '../../network/session/index.ts';
import type { NodeStart } from '../../protocols/metadata/index.ts';
import { ThemisError } from '../../runtime/base/index.ts';
import {
  type FramePort,
  memoryFramePorts,
  type Network,
  type Timers,
} from '../../runtime/io/index.ts';
import type { NodeHandlers, NodeLinks } from './node-links.ts';

/** Invariant: at most one node listens at an address. */
export class MemoryLinks {
  readonly #handlers = new Map<string, NodeHandlers>();
  readonly #network: Network;
  readonly #timers: Pick<Timers, 'defer'>;
  readonly #opened: Promise<void> | undefined;

  /** Introductions wait until `opened` resolves. */
  constructor(network: Network, timers: Pick<Timers, 'defer'>, opened?: Promise<void>) {
    this.#network = network;
    this.#timers = timers;
    this.#opened = opened;
  }

  /** Creates the links of a new node. */
  add(): NodeLinks {
    let own: string | null = null;
    return {
      listen: async (address, handlers) => {
        if (this.#handlers.has(address)) {
          throw new ThemisError('THEMIS_PORT_UNAVAILABLE', `${address} is taken.`);
        }
        own = address;
        this.#handlers.set(address, handlers);
        return address;
      },
      callsOf: (address) => ({
        introduce: async (introduction) => {
          await this.#opened;
          return this.#at(address).introduce(introduction);
        },
        join: async (request) => this.#at(address).join(request),
        change: async (change) => this.#at(address).change(change),
      }),
      openSession: (address, self) => this.openSession(address, self),
      network: () => this.#network,
      numberNamed: null,
      requireNumber: () => undefined,
      audit: () => undefined,
      findings: () => [],
      setServing: () => undefined,
      finishCalls: async () => undefined,
      metricsText: async () => '',
      close: async () => {
        if (own !== null) this.#handlers.delete(own);
      },
    };
  }

  /** Throws THEMIS_UNAVAILABLE when no node listens there. */
  openSession(address: string, caller?: NodeStart): FramePort {
    const handlers = this.#at(address);
    const [near, far] = memoryFramePorts(this.#timers);
    handlers.session(far, noGuard, caller);
    return near;
  }

  #at(address: string): NodeHandlers {
    const handlers = this.#handlers.get(address);
    if (handlers !== undefined) return handlers;
    throw new ThemisError('THEMIS_UNAVAILABLE', `${address} does not run.`);
  }
}
