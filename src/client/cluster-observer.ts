/** Reads the health and the events of a cluster from each of its nodes. It needs no majority. */

import type { EventQuery } from '../events/index.js';
import { type FramePort, holdProcess, type Timers } from '../io/index.js';
import {
  askEvents,
  askNodes,
  askReports,
  type GatheredEvents,
  NodeSessions,
  peerPort,
  type RemoteNode,
} from '../session/index.js';
import type { ClusterReport } from '../shard/index.js';
import type { Measurements, SloQuestion } from '../slo/index.js';
import { reportOf } from './cluster-report.js';
import type { ClusterDescription } from './cluster-tracker.js';

export class ClusterObserver {
  readonly #timers: Timers;
  readonly #sessions: NodeSessions;
  #clusterId = '';

  constructor(timers: Timers, openSession: (address: string) => FramePort) {
    this.#timers = timers;
    this.#sessions = new NodeSessions({
      timers,
      hold: holdProcess,
      openSession: ({ node, address }) => {
        return peerPort(timers, { clusterId: this.#clusterId, node }, () => openSession(address));
      },
    });
  }

  /** `cluster`: the directory, as any node has it. */
  async report(cluster: ClusterDescription): Promise<ClusterReport> {
    return reportOf(cluster, await askReports(this.#nodesOf(cluster), this.#timers));
  }

  events(cluster: ClusterDescription, query: EventQuery): Promise<GatheredEvents> {
    return askEvents(this.#nodesOf(cluster), { query, timers: this.#timers });
  }

  #nodesOf({ clusterId, nodes }: ClusterDescription): RemoteNode[] {
    this.#clusterId = clusterId;
    return this.#sessions.to(nodes);
  }

  observe(cluster: ClusterDescription, question: SloQuestion): Promise<Measurements> {
    return askNodes(this.#nodesOf(cluster), question);
  }

  close(): void {
    this.#sessions.close();
  }
}
