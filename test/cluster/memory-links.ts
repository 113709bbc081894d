/** Nodes of one process that call each other directly; what they say is copied on the way. */
import { must, ThemisError } from '../../src/base/index.js';
import type { NodeLinks } from '../../src/cluster/node-links.js';
import {
  type FramePort,
  holdProcess,
  MemoryNetwork,
  memoryFramePorts,
  type Network,
  setImmediate,
  type Transport,
} from '../../src/io/index.js';
import { noGuard } from '../../src/session/index.js';

type Services = Parameters<NodeLinks['listen']>[1];

export class MemoryLand {
  readonly #services = new Map<string, Services>();
  readonly #network = new MemoryNetwork({ defer: setImmediate });

  /** Nodes that nobody reaches, and that reach nobody. */
  readonly away = new Set<string>();

  /** For a client: it reaches nodes that are cut off from each other, too. */
  openSession(address: string): FramePort {
    return sessionWith(must(this.#services.get(address), 'the node runs'));
  }

  links(): NodeLinks {
    let own = '';
    // As a listening socket does.
    const release = holdProcess();
    return {
      listen: async (address, services) => {
        if (this.#services.has(address)) {
          throw new ThemisError('THEMIS_PORT_UNAVAILABLE', `${address} is taken.`);
        }
        own = address;
        this.#services.set(address, services);
        return address;
      },
      callsOf: (address) => ({
        introduce: async (introduction) => this.#at(own, address).introduce(introduction),
        join: async (request) => this.#at(own, address).join(request),
        change: async (change) => this.#at(own, address).change(change),
      }),
      openSession: (address) => sessionWith(this.#at(own, address)),
      network: () => this.#cutNetwork(() => this.away.has(own)),
      numberNamed: null,
      requireNumber: () => undefined,
      findings: () => [],
      setServing: () => undefined,
      metricsText: async () => '',
      close: async () => {
        this.#services.delete(own);
        release();
      },
    };
  }

  #at(from: string, to: string): Services {
    const services = this.#services.get(to);
    const isCut = this.away.has(from) || this.away.has(to);
    if (services !== undefined && !isCut) return services;
    throw new ThemisError('THEMIS_UNAVAILABLE', `${to} does not answer.`);
  }

  /** A node that is cut off neither sends nor receives. */
  #cutNetwork(isAway: () => boolean): Network {
    return {
      connect: (node): Transport => {
        const inner = this.#network.connect(node);
        const transport: Transport = {
          send: (to, packet) => {
            if (!isAway()) inner.send(to, packet);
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

function sessionWith(services: Services): FramePort {
  const [here, there] = memoryFramePorts({ defer: setImmediate });
  Reflect.apply(services.session, services, [there, noGuard]);
  return here;
}
