/** Reads the events of a cluster from each of its nodes. It needs no majority. */
import type { EventQuery } from '../events/index.js';
import { type FramePort, holdProcess, type Timers } from '../io/index.js';
import type { KnownCluster } from '../rpc/index.js';
import { askEvents, type GatheredEvents, peerPort, RemoteNode } from '../session/index.js';

export interface ClusterObserverDeps {
  readonly timers: Timers;
  /** The directory, as any node has it. */
  readonly describe: () => Promise<KnownCluster>;
  readonly openSession: (address: string) => FramePort;
}

export class ClusterObserver {
  readonly #deps: ClusterObserverDeps;
  readonly #nodes = new Map<string, RemoteNode>();

  constructor(deps: ClusterObserverDeps) {
    this.#deps = deps;
  }

  async events(query: EventQuery): Promise<GatheredEvents> {
    return askEvents(this.#nodesOf(await this.#deps.describe()), query);
  }

  close(): void {
    for (const node of this.#nodes.values()) node.close();
  }

  #nodesOf({ clusterId, nodes }: KnownCluster): RemoteNode[] {
    const { timers, openSession } = this.#deps;
    return nodes.map(({ node: number, address }) => {
      const key = `${number} ${address}`;
      const connect = () =>
        peerPort(timers, { clusterId, node: number }, () => openSession(address));
      const deps = { number, timers, hold: holdProcess, connect, lost: () => undefined };
      const node = this.#nodes.get(key) ?? new RemoteNode(deps);
      this.#nodes.set(key, node);
      return node;
    });
  }
}
