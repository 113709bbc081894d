/** A node that is listed in etcd while it serves, for clients that discover nodes there. */
import type { NodeCheck, NodePhase, NodeStatus, RunningNode } from '../../cluster/member/index.js';
import {
  type EtcdAddress,
  EtcdAnnouncement,
  type EtcdDeps,
} from '../../network/discovery/index.js';
import type { Runtime } from '../../runtime/io/index.js';
import type { SloOptions } from '../../runtime/slo/index.js';

export interface AnnounceDeps extends EtcdDeps, Pick<Runtime, 'hold'> {}

/** Invariant: serving never depends on etcd. Only the stop waits for etcd, with a timeout. */
export class AnnouncedNode implements RunningNode {
  readonly #node: RunningNode;
  readonly #withdrawn: Promise<void>;
  #announcement: EtcdAnnouncement | null = null;

  constructor(node: RunningNode, zone: string | undefined, etcd: EtcdAddress, deps: AnnounceDeps) {
    this.#node = node;
    this.#withdrawn = this.#announce(zone, etcd, deps);
  }

  get address(): string {
    return this.#node.address;
  }

  get phase(): NodePhase {
    return this.#node.phase;
  }

  whenReady(): Promise<void> {
    return this.#node.whenReady();
  }

  async whenStopped(): ReturnType<RunningNode['whenStopped']> {
    await this.#withdrawn;
    return this.#node.whenStopped();
  }

  checks(): readonly NodeCheck[] {
    const failure = this.#announcement?.failure ?? null;
    const why = failure === null ? '' : `it cannot list itself in etcd: ${failure}`;
    return [...this.#node.checks(), { name: 'announce', isWell: why === '', why }];
  }

  health(): ReturnType<RunningNode['health']> {
    return this.#node.health();
  }

  status(): NodeStatus {
    return this.#node.status();
  }

  metrics(): Promise<string> {
    return this.#node.metrics();
  }

  slo(options?: SloOptions): ReturnType<RunningNode['slo']> {
    return this.#node.slo(options);
  }

  drain(...options: Parameters<RunningNode['drain']>): Promise<void> {
    return this.#node.drain(...options);
  }

  async stop(): Promise<void> {
    await this.#node.stop();
    await this.#withdrawn;
  }

  async #announce(given: string | undefined, etcd: EtcdAddress, deps: AnnounceDeps): Promise<void> {
    try {
      await this.#node.whenReady();
    } catch {
      return; // `whenReady` gives the error to the node's owner.
    }
    const { node: number, nodes } = this.#node.status();
    const zone = given ?? nodes.find((one) => one.node === number)?.zone ?? null;
    this.#announcement = new EtcdAnnouncement(deps, etcd, { address: this.address, zone });
    await this.#node.whenStopped();
    await this.#announcement.end().finally(deps.hold());
  }
}
