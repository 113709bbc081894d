/** Nodes on real sockets and disks, and a client whose messages to one of them can be delayed. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { rmSync } from 'node:fs';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { connect, type RunningNode, startNode, type Themis } from '../../src/index.js';
import { freeAddresses } from '../api/server/free-ports.js';
import { temporaryFolder } from '../fixtures/temporary-folder.js';

import { letNodesPlaceLeaders, moveLeader } from './internals.js';
import { shardOf, shards, spreadKeys } from './keys.js';

/** Small enough to create quickly, large enough for the longest batch. */
export const engine = { computeThreads: 1, segmentBytes: 32 * 2 ** 20 } as const;

export interface LateClient {
  readonly db: Themis;
  /** Delays all messages to the leader of a key. The result sends them. */
  hold(key: string): () => void;
  /** False if one node leads both keys: then holding one holds the other. */
  areApart(key: string, other: string): boolean;
}

export class Nodes {
  readonly addresses: readonly string[];
  readonly #folder = temporaryFolder();
  readonly #running: RunningNode[] = [];

  private constructor(addresses: readonly string[]) {
    this.addresses = addresses;
  }

  static async found(count: number): Promise<Nodes> {
    const nodes = new Nodes(await freeAddresses(count));
    await Promise.all(nodes.addresses.map((_, at) => nodes.start(at)));
    return nodes;
  }

  async start(at: number): Promise<void> {
    const own = { directory: join(this.#folder, `${at}`), listen: this.addresses[at] };
    const peers = [...this.addresses];
    const starting = startNode({ ...own, peers, certificates: null, shards, engine });
    // The call has copied its options.
    peers.fill('reused');
    const node = await starting;
    this.#running[at] = node;
    await node.whenReady();
  }

  /** `drained` hands over leadership first; `abrupt` is a crash; `wiped` loses the folder, too. */
  async stop(at: number, how: 'drained' | 'abrupt' | 'wiped'): Promise<void> {
    if (how === 'drained') await this.#running[at]?.drain();
    await this.#running[at]?.stop();
    if (how === 'wiped') rmSync(join(this.#folder, `${at}`), { recursive: true });
  }

  async close(): Promise<void> {
    await Promise.all(this.#running.map((node) => node.stop()));
  }

  /** The place in `addresses` of the node that leads the shard of a key; 0 during an election. */
  leaderOf(key: string): number {
    const leads = (node: RunningNode) =>
      node.status().groups.some(({ group, role }) => group === shardOf(key) && role === 'leader');
    return Math.max(0, this.#running.findIndex(leads));
  }

  get hasOneLeader(): boolean {
    return this.#running.some((node) => {
      return node.status().groups.every(({ group, isServing }) => group === 0 || isServing);
    });
  }

  /** Gives every node a shard to lead, as under high load, until the result is closed. */
  async spreadLeaders(db: Themis): Promise<{ close(): Promise<void> }> {
    const place = async (nodeOf: (shard: number) => number): Promise<void> => {
      const all = Array.from({ length: shards }, (_, at) => at + 1);
      await Promise.all(all.map((shard) => moveLeader(shard, nodeOf(shard))));
      // This waits for the leaders.
      await db.hasMany([...spreadKeys('')]);
    };
    letNodesPlaceLeaders(false);
    await place((shard) => (shard % this.addresses.length) + 1);
    return { close: () => place(() => 1).finally(() => letNodesPlaceLeaders(true)) };
  }

  async lateClient(options: { readonly timeoutMs?: number } = {}): Promise<LateClient> {
    const sockets: Socket[] = [];
    const record = (message: unknown) => sockets.push((message as { socket: Socket }).socket);
    subscribe('net.client.socket', record);
    const db = await connect(this.addresses, { ...options, insecure: true });
    // `info` connects to every node.
    const used = Promise.all([db.getMany([...spreadKeys('')]), db.info()]);
    await used.finally(() => unsubscribe('net.client.socket', record));
    const hold: LateClient['hold'] = (key) => {
      const address = this.addresses[this.leaderOf(key)];
      const toLeader = sockets.filter(
        (one) => `${one.remoteAddress}:${one.remotePort}` === address,
      );
      if (toLeader.length === 0) throw new Error(`The client has no socket to ${address}.`);
      for (const socket of toLeader) socket.cork();
      return () => {
        for (const socket of toLeader) socket.uncork();
      };
    };
    return { db, hold, areApart: (key, other) => this.leaderOf(key) !== this.leaderOf(other) };
  }
}
