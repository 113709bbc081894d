/** A node that is listed in etcd while it serves, for clients that discover nodes there. */
import type { RunningNode } from '../../cluster/member/index.ts';
import {
  type EtcdAddress,
  EtcdAnnouncement,
  type EtcdDeps,
} from '../../network/discovery/index.ts';
import type { Runtime } from '../../runtime/io/index.ts';

export interface AnnounceDeps extends EtcdDeps, Pick<Runtime, 'keepAlive'> {}

/** Invariant: serving never depends on etcd. Only the stop waits for etcd, with a timeout. */
export function announcedNode(
  node: RunningNode,
  givenZone: string | undefined,
  etcd: EtcdAddress,
  deps: AnnounceDeps,
): RunningNode {
  let announcement: EtcdAnnouncement | null = null;
  const announce = async (): Promise<void> => {
    try {
      await node.whenReady();
    } catch {
      return; // `whenReady` gives the error to the node's owner.
    }
    const { node: number, nodes } = node.status();
    const zone = givenZone ?? nodes.find((one) => one.node === number)?.zone ?? null;
    announcement = new EtcdAnnouncement(deps, etcd, { address: node.address, zone });
    await node.whenStopped();
    await announcement.end().finally(deps.keepAlive());
  };
  const withdrawn = announce();
  return {
    address: node.address,
    get phase() {
      return node.phase;
    },
    whenReady: () => node.whenReady(),
    whenStopped: () => withdrawn.then(() => node.whenStopped()),
    checks() {
      const failure = announcement?.failure ?? null;
      const why = failure === null ? '' : `it cannot list itself in etcd: ${failure}`;
      return [...node.checks(), { name: 'announce', isWell: why === '', why }];
    },
    health: () => node.health(),
    status: () => node.status(),
    metrics: () => node.metrics(),
    slo: (options) => node.slo(options),
    drain: (options) => node.drain(options),
    async stop() {
      await node.stop();
      await withdrawn;
    },
  };
}
