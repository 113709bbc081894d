/** A cluster of three nodes that clients reach over connections, all in memory and virtual time. */

import type { ClientStore } from '../../src/api/client/client-store.ts';
import type { ClusterStore } from '../../src/cluster/member/embedded/cluster-store.ts';
import { RoutedStore } from '../../src/cluster/router/index.ts';
import { CallPolicy } from '../../src/network/resilience/index.ts';
import type { KnownCluster } from '../../src/network/rpc/index.ts';
import { noGuard, RemoteNode, RemoteShard, ServedNode } from '../../src/network/session/index.ts';
import { featureLevel, readSlots } from '../../src/protocols/metadata/index.ts';
import { must } from '../../src/runtime/base/index.ts';
import type { ValidatedOptions } from '../../src/runtime/config/index.ts';
import { type FramePort, keepProcessAlive, memoryFramePorts } from '../../src/runtime/io/index.ts';
import { loadKernel } from '../../src/runtime/kernel/index.ts';
import { MetricsArena } from '../../src/runtime/telemetry/index.ts';
import type { NodeReport } from '../../src/store/contract/index.ts';
import { clientOver } from '../api/client/client-over.ts';
import { lastingPins } from '../api/database/lasting-pins.ts';
import {
  nextRandom,
  virtualClock,
  virtualRuntime,
  virtualTimers,
} from '../fixtures/virtual-runtime.ts';
import { type ClusterDisk, openOnDisk } from './embedded.ts';

const timers = virtualTimers;

export interface ServedCluster {
  readonly store: ClusterStore;
  /** By number, from 1. */
  readonly nodes: readonly ServedNode[];
  /** How frames from other nodes to a node and back are deferred, if not to the next turn. */
  readonly links: Map<number, (task: () => void) => void>;
  /** Ends all connections, while the nodes go on. */
  dropConnections(): void;
  /**
   * `linkTo`: how frames to a node and back are deferred; by default they come in the next turn.
   * `isCutOff`: the client cannot reach this node now, and other nodes can.
   */
  connect(
    linkTo?: (node: number) => (task: () => void) => void,
    isCutOff?: (node: number) => boolean,
  ): Promise<ClientStore>;
}

export async function serveCluster(
  disk: ClusterDisk,
  options: ValidatedOptions,
  pins = lastingPins(),
): Promise<ServedCluster> {
  const store = await openOnDisk(disk, options);
  const { cluster } = store;
  const ports: FramePort[] = [];
  const dropConnections = (): void => {
    for (const port of ports.splice(0)) port.end();
  };
  const openTo = (node: number, defer: (task: () => void) => void): FramePort => {
    const [near, far] = memoryFramePorts({ defer });
    nodes[node - 1]?.serve(far, noGuard);
    ports.push(far);
    return near;
  };
  const { kernel } = loadKernel();
  const process = { kernel, clock: virtualClock, timers, keepAlive: keepProcessAlive };
  const directory = must(cluster.leaders[0], 'there is a metadata shard');
  const slots = await readSlots(async (key) => {
    return (await directory.call((service) => service.getMany([key], { kind: 'newest' })))[0];
  });
  /** As a node has it: its own replicas directly, the others over connections. */
  const routerAt = (number: number): RoutedStore => {
    const shared = { timers, keepAlive: () => () => undefined };
    const remote = [1, 2, 3]
      .filter((node) => node !== number)
      .map((node) => {
        const connect = () => openTo(node, between(node));
        const link = new RemoteNode({ ...shared, number: node, connect, lost: () => undefined });
        return cluster.numbers.map((group) => new RemoteShard(link, group));
      });
    const services = (group: number) => [
      ...cluster.servicesOf(group).filter(({ node }) => node === number),
      ...remote.flatMap((shards) => shards[group] ?? []),
    ];
    const source = { slots: must(slots, 'it has a map'), refresh: async () => undefined };
    return new RoutedStore({
      ...process,
      ...shared,
      form: 'node',
      clusterId: 'a',
      services,
      source,
      policy: new CallPolicy({ ...process, random: nextRandom(), arena: new MetricsArena() }),
    });
  };
  const links: ServedCluster['links'] = new Map();
  const between = (node: number) => (task: () => void) => (links.get(node) ?? setImmediate)(task);
  const nodes: ServedNode[] = [1, 2, 3].map((number) => {
    const { coordinator } = routerAt(number);
    return new ServedNode({
      timers,
      identity: () => ({ clusterId: 'a', node: number }),
      serviceOf: (group) => cluster.servicesOf(group).find(({ node }) => node === number),
      engine: () => ({
        largeValues: must(cluster.nodes[number - 1], 'the node is open').largeValues,
        pins,
        monitor: store,
        sagaMeter: store.sagaMeter,
        takeSnapshot: async () => undefined,
      }),
      coordinator: () => coordinator,
      comparisons: () => ({ compare: async () => [], answer: async () => null }),
      erase: () => Promise.reject(new Error('These nodes do not erase.')),
      report: () => ({ ...reportOf(store, number), oldestSnapshot: pins.oldest }),
      openPeer: (node) => openTo(node, setImmediate),
    });
  });
  const shards = cluster.numbers.filter((group) => group > 0);
  const description: KnownCluster = {
    revision: 1,
    level: featureLevel,
    clusterId: 'a',
    nodes: [1, 2, 3].map((node) => ({
      node,
      incarnation: 1,
      address: `node-${node}`,
      zone: 'a',
      state: 'ACTIVE' as const,
    })),
    shards: shards.map((shard) => ({
      shard,
      nodes: [1, 2, 3],
      slots: [{ first: shard, last: shard }],
    })),
  };
  const connect: ServedCluster['connect'] = async (
    linkTo = () => setImmediate,
    isCutOff = () => false,
  ) => {
    const openSession = (address: string): FramePort => {
      const node = Number(address.slice('node-'.length));
      if (!isCutOff(node)) return openTo(node, linkTo(node));
      const [near, far] = memoryFramePorts({ defer: setImmediate });
      far.end();
      return near;
    };
    return clientOver(() => description, { openSession }, virtualRuntime());
  };
  return { store, nodes, links, dropConnections, connect };
}

function reportOf(store: ClusterStore, number: number): NodeReport {
  const { kernel, groups = [] } = store.status();
  return {
    kernel: kernel.name,
    findings: [],
    groups: groups.flatMap(({ group, leader, replicas }) => {
      const own = replicas.filter(({ node }) => node === number);
      return own.map((replica) => ({ ...replica, group, leader }));
    }),
  };
}
