/** Links in memory whose nodes can be cut off. */

import { MemoryLinks } from '../../src/cluster/member/memory-links.ts';
import type { NodeHandlers, NodeLinks } from '../../src/cluster/member/node-links.ts';
import type { NodeStart } from '../../src/protocols/metadata/index.ts';
import { ThemisError } from '../../src/runtime/base/index.ts';
import {
  type FramePort,
  keepProcessAlive,
  MemoryNetwork,
  type Network,
  setImmediate,
  type Transport,
} from '../../src/runtime/io/index.ts';

export class MemoryLand {
  readonly #network = new MemoryNetwork({ defer: setImmediate });
  readonly #links = new MemoryLinks(this.#network, { defer: setImmediate });

  /** Addresses of the nodes that are cut off. */
  readonly away = new Set<string>();

  /** Of the node that listened at each address last. */
  readonly handlers = new Map<string, NodeHandlers>();

  /** Two nodes that do not reach each other. It ends no session that is open. */
  cut: readonly { readonly node: number; readonly address: string }[] = [];
  /** The first of the two still reaches the second. */
  isOneWay = false;

  /** For a client: it reaches nodes that are cut off from each other, too. */
  openSession(address: string, caller?: NodeStart): FramePort {
    return this.#links.openSession(address, caller);
  }

  links(): NodeLinks {
    const links = this.#links.add();
    let own = '';
    const reached = (address: string): string => {
      const isCut = this.cut.filter((end) => [own, address].includes(end.address)).length === 2;
      const isSpared = this.isOneWay && own === this.cut[0]?.address;
      if ((!isCut || isSpared) && !this.away.has(own) && !this.away.has(address)) return address;
      throw new ThemisError('THEMIS_UNAVAILABLE', `${address} does not answer.`);
    };
    let release = (): void => undefined;
    return {
      ...links,
      listen: async (address, handlers) => {
        own = await links.listen(address, handlers);
        this.handlers.set(own, handlers);
        // As a listening socket does.
        release = keepProcessAlive();
        return own;
      },
      callsOf: (address) => ({
        introduce: async (introduction) => links.callsOf(reached(address)).introduce(introduction),
        join: async (request) => links.callsOf(reached(address)).join(request),
        change: async (change) => links.callsOf(reached(address)).change(change),
      }),
      openSession: (address, self) => links.openSession(reached(address), self),
      network: () => this.#cutNetwork(() => this.away.has(own)),
      close: () => links.close().finally(() => release()),
    };
  }

  /** A node that is cut off neither sends nor receives. */
  #cutNetwork(isAway: () => boolean): Network {
    return {
      connect: (node): Transport => {
        const inner = this.#network.connect(node);
        const transport: Transport = {
          send: (to, packet) => {
            const isCut = this.cut.filter((end) => [node, to].includes(end.node)).length === 2;
            const isSpared = this.isOneWay && node === this.cut[0]?.node;
            if (!isAway() && (!isCut || isSpared)) inner.send(to, packet);
          },
          receiver: () => undefined,
          close: () => inner.close(),
        };
        inner.receiver = (packets) => {
          if (!isAway()) transport.receiver(packets);
        };
        return transport;
      },
    };
  }
}
