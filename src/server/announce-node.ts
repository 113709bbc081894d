/** Registers a node in etcd while it serves, for clients that discover nodes there. */

import type { RunningNode } from '../cluster/index.js';
import { type EtcdAddress, EtcdAnnouncement } from '../discovery/index.js';
import type { JsonCalls, Timers } from '../io/index.js';

type Announced = Pick<RunningNode, 'address' | 'status' | 'whenReady' | 'whenStopped'>;

/** Resolves when the node has stopped and is deregistered; the node never waits for etcd. */
export async function announceNode(
  node: Announced,
  givenZone: string | undefined,
  etcd: EtcdAddress,
  calls: JsonCalls,
  timers: Timers,
): Promise<void> {
  try {
    await node.whenReady();
  } catch {
    return; // `whenReady` gives the error to the node's owner.
  }
  const { node: number, nodes } = node.status();
  const zone = givenZone ?? nodes.find((one) => one.node === number)?.zone ?? null;
  const endpoint = { address: node.address, zone };
  const announcement = new EtcdAnnouncement(calls, timers, etcd, endpoint);
  await node.whenStopped();
  await announcement.end();
}
