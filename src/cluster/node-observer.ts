/** A node as operators see it: its status, checks, report and events. */
import type { NodeEngine } from '../node/index.js';
import type { NodeReport } from '../shard/index.js';
import type { Gossip } from './gossip.js';
import { placedGroups } from './known-nodes.js';
import type { MembershipRecord } from './membership-record.js';
import type { NodeCheck, NodeFailure, NodePhase, NodeStatus } from './node.js';
import { awayNodes, nodeChecks } from './node-checks.js';
import { NodeEvents } from './node-events.js';
import type { NodeEnvironment } from './node-links.js';
import type { NodeSlots } from './node-slots.js';
import { reportOf } from './replica-statuses.js';

export interface NodeObserverDeps {
  readonly environment: NodeEnvironment;
  readonly record: MembershipRecord;
  readonly gossip: Gossip;
  readonly slots: NodeSlots;
  readonly state: () => {
    readonly address: string;
    readonly phase: NodePhase;
    /** Why the node does not serve yet. */
    readonly waitsFor: string;
    readonly engine: NodeEngine | null;
  };
}

export class NodeObserver {
  readonly #deps: NodeObserverDeps;
  readonly #events: NodeEvents;

  constructor(deps: NodeObserverDeps) {
    const { environment, record } = deps;
    this.#deps = deps;
    this.#events = new NodeEvents(environment.events, record.current);
    environment.events.node = record.current?.self.node ?? null;
  }

  status(): NodeStatus {
    const { current } = this.#deps.record;
    const { address, phase, engine } = this.#deps.state();
    return {
      clusterId: current?.clusterId ?? null,
      node: current?.self.node ?? null,
      incarnation: current?.self.incarnation ?? null,
      address,
      phase,
      nodes: current?.nodes ?? [],
      shards: current?.shards ?? [],
      groups: placedGroups(current, engine?.groups() ?? []),
    };
  }

  checks(): readonly NodeCheck[] {
    const { slots, environment } = this.#deps;
    const { phase, waitsFor, engine } = this.#deps.state();
    return nodeChecks({
      ...this.#peers(),
      phase,
      waitsFor,
      groups: this.status().groups,
      findings: [...(engine?.findings() ?? []), ...slots.findings()],
      security: environment.links.findings(),
    });
  }

  report(): NodeReport {
    const { phase, waitsFor, engine } = this.#deps.state();
    return reportOf(this.status(), engine, phase === 'starting' ? waitsFor : null);
  }

  directoryChanged(): void {
    const { environment, record } = this.#deps;
    if (record.current === null) return;
    environment.events.node = record.current.self.node;
    this.#events.directory(record.current);
  }

  groupsChanged(): void {
    if (this.#deps.state().phase !== 'stopped') this.#events.leaders(this.status().groups);
  }

  /** Call it once a round of gossip. */
  poll(): void {
    const peers = this.#peers();
    this.groupsChanged();
    this.#events.peers(awayNodes(peers), peers.nodes);
    this.#events.security(this.#deps.environment.links.findings());
  }

  /** `why`: null when the node was asked to stop. */
  close(why: NodeFailure | null): void {
    if (why === null) return;
    const { code, message } = why;
    this.#deps.environment.events.record('error', 'node failed', `The node stops: ${message}`, {
      code,
    });
  }

  #peers() {
    const { record, gossip } = this.#deps;
    const introduced = [...gossip.answers.values()];
    return {
      self: record.current?.self.node ?? null,
      nodes: record.current?.nodes ?? [],
      reachable: new Set(introduced.flatMap(({ membership }) => membership?.self.node ?? [])),
    };
  }
}
