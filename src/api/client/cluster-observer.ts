/** Reads the health and the events of a cluster from each of its nodes. It needs no majority. */

import {
  askEvents,
  askNodes,
  askReport,
  askReports,
  type GatheredEvents,
  type RemoteNode,
} from '../../network/session/index.js';
import { limits } from '../../runtime/config/index.js';
import type { EventQuery } from '../../runtime/events/index.js';
import { holdProcess, within } from '../../runtime/io/index.js';
import type { Measurements, SloQuestion } from '../../runtime/slo/index.js';
import type { ClusterReport } from '../../store/contract/index.js';
import { reportOf } from './cluster-report.js';
import type { ClusterDescription } from './cluster-tracker.js';
import { RemoteNodes, type RemoteNodesDeps } from './remote-nodes.js';

export interface ClusterObserverDeps extends Omit<RemoteNodesDeps, 'view' | 'hold' | 'metrics'> {
  /** The directory, as any node has it. */
  readonly cluster: () => ClusterDescription;
}

/** It reaches the nodes by the routes of a client. */
export class ClusterObserver {
  readonly #deps: ClusterObserverDeps;
  readonly #nodes: RemoteNodes;

  constructor(deps: ClusterObserverDeps) {
    const view = {
      get newest() {
        return deps.cluster();
      },
      refresh: () => undefined,
    };
    this.#deps = deps;
    this.#nodes = new RemoteNodes({ ...deps, view, hold: holdProcess });
  }

  async report(): Promise<ClusterReport> {
    const { cluster } = this.#deps;
    const nodes = await this.#dialled();
    return reportOf(cluster(), await this.#nodes.round(() => askReports(nodes, this.#deps)));
  }

  async events(query: EventQuery): Promise<GatheredEvents> {
    const nodes = await this.#dialled();
    const { timers, slackMs } = this.#deps;
    return this.#nodes.round(() => askEvents(nodes, { query, timers, slackMs }));
  }

  observe(question: SloQuestion): Promise<Measurements> {
    return this.#nodes.round(() => askNodes(this.#nodes.all(), question, this.#deps));
  }

  close(): void {
    this.#nodes.close();
  }

  /** Behind a forward, the wait for a listed address must not count as the node's silence. */
  async #dialled(): Promise<RemoteNode[]> {
    const nodes = this.#nodes.all();
    if (!this.#nodes.hasEntrances) return nodes;
    const answers = Promise.all(nodes.map((node) => askReport(node)));
    await within(this.#deps.timers, limits.relayAfterMs, answers);
    return nodes;
  }
}
