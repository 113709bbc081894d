/** The nodes of the promises, and a client whose messages to one of them can be delayed. */

import { execFile } from 'node:child_process';
import { rmSync } from 'node:fs';
import { Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { connect, open, openMemory, type RunningNode, type Themis } from '../../src/index.ts';
import { NodeWorld } from '../worlds/nodes.ts';
import { type Access, engine, openWith, patient } from './access.ts';
import { moveLeader } from './internals.ts';
import { shardOf, shards, spreadKeys } from './keys.ts';

const commandLine = fileURLToPath(new URL('../../dist/bundle/admin/cli/main.js', import.meta.url));

export interface LateClient {
  readonly db: Themis;
  /** Delays all messages to the leader of a key. The result sends them. */
  delay(key: string): () => void;
  /** False if one node leads both keys: then holding one holds the other. */
  areApart(key: string, other: string): boolean;
}

export class Nodes {
  readonly addresses: readonly string[];
  readonly folder: string;
  readonly #world: NodeWorld;

  /** Confines the application's certificate; undefined for nodes without certificates. */
  readonly #sublevel: string | undefined;

  private constructor(world: NodeWorld, sublevel: string | undefined) {
    this.addresses = world.peers;
    this.folder = world.root;
    this.#world = world;
    this.#sublevel = sublevel;
  }

  static async found(count: number, sublevel?: string): Promise<Nodes> {
    const world = await NodeWorld.onSockets(count, { shards, engine: { ...engine, ...patient } });
    const nodes = new Nodes(world, sublevel);
    if (sublevel !== undefined) await nodes.#issueCertificates(sublevel);
    await Promise.all(nodes.addresses.map((_, at) => nodes.start(at)));
    return nodes;
  }

  accessOf(client: 'operator' | 'application'): Access {
    const access = { kind: 'connect', addresses: this.addresses } as const;
    if (this.#sublevel === undefined) return access;
    if (client === 'operator') return { ...access, certificates: join(this.folder, 'certs') };
    return { ...access, certificates: join(this.folder, client), sublevel: this.#sublevel };
  }

  async #issueCertificates(sublevel: string): Promise<void> {
    const cert = (...words: string[]) =>
      promisify(execFile)(process.execPath, [commandLine, 'cert', ...words], { cwd: this.folder });
    await cert('init');
    const confined = ['--roles', 'read,write', '--sublevel', sublevel];
    await cert('issue', 'client', 'application', ...confined, '--out', 'application');
  }

  async start(at: number): Promise<void> {
    const peers = [...this.addresses];
    const certificates = this.#sublevel === undefined ? null : join(this.folder, 'certs');
    const starting = this.#world.start(at + 1, { peers, certificates });
    // The call has copied its options.
    peers.fill('reused');
    await (await starting).whenReady();
  }

  /** `drained` hands over leadership first; `abrupt` is a crash; `wiped` loses the folder, too. */
  async stop(at: number, how: 'drained' | 'abrupt' | 'wiped'): Promise<void> {
    if (how === 'drained') await this.#world.running.get(at + 1)?.drain();
    await this.#world.stop(at + 1);
    if (how === 'wiped') rmSync(this.#world.folder(at + 1), { recursive: true });
  }

  close(): Promise<void> {
    return this.#world.close();
  }

  /** The place in `addresses` of the node that leads the shard of a key; 0 during an election. */
  leaderOf(key: string): number {
    const leads = (node: RunningNode) =>
      node.status().groups.some(({ group, role }) => group === shardOf(key) && role === 'leader');
    const [number = 1] = this.#world.running.entries().find(([, node]) => leads(node)) ?? [];
    return number - 1;
  }

  /** Makes one node lead all shards, as nodes do under usual load. */
  gatherLeaders(db: Themis): Promise<void> {
    return this.#placeLeaders(db, () => 1);
  }

  /** Gives every node a shard to lead, as under high load, until the result is closed. */
  async spreadLeaders(db: Themis): Promise<{ close(): Promise<void> }> {
    await this.#placeLeaders(db, (shard) => (shard % this.addresses.length) + 1);
    return { close: () => this.gatherLeaders(db) };
  }

  async #placeLeaders(db: Themis, nodeOf: (shard: number) => number): Promise<void> {
    const place = async (shard: number): Promise<void> => {
      for (let tries = 1; !(await moveLeader(shard, nodeOf(shard))); tries++) {
        if (tries === 600) throw new Error(`The leader of shard ${shard} does not move.`);
        await setTimeout(100);
      }
    };
    await Promise.all(Array.from({ length: shards }, (_, at) => place(at + 1)));
    // This makes the client find the leaders.
    await db.hasMany([...spreadKeys('')]);
  }

  async lateClient(options: { readonly timeoutMs?: number } = {}): Promise<LateClient> {
    const sockets: Socket[] = [];
    // The diagnostics channel `net.client.socket` leaves out the sockets of TLS.
    const dial = Socket.prototype.connect;
    Socket.prototype.connect = function (this: Socket, ...given: unknown[]) {
      sockets.push(this);
      return Reflect.apply(dial, this, given);
    };
    const db = await openWith(
      { open, openMemory, connect },
      this.accessOf('application'),
      options as object,
    );
    const keys = [...spreadKeys('')];
    // `info` connects to every node. A transaction connects, too, and no `timeoutMs` ends it.
    const used: Promise<unknown> =
      options.timeoutMs === undefined
        ? Promise.all([db.getMany(keys), db.info()])
        : db.transaction((tx) => tx.getMany(keys));
    await used.finally(() => Object.assign(Socket.prototype, { connect: dial }));
    const delay: LateClient['delay'] = (key) => {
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
    return { db, delay, areApart: (key, other) => this.leaderOf(key) !== this.leaderOf(other) };
  }
}
