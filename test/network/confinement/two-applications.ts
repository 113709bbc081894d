/** Three nodes with certificates, and clients of several identities, also without a router. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { openChannels } from '../../../src/api/client/cluster-access.ts';
import { thisMachine } from '../../../src/api/client/open-client-store.ts';
import type { RunningNode } from '../../../src/cluster/member/index.ts';
import { connect, type Themis } from '../../../src/index.ts';
import { Caller } from '../../../src/network/frames/index.ts';
import type { RpcChannel } from '../../../src/network/rpc/client/rpc-channel.ts';
import {
  type AuditEntry,
  type CertificateIdentity,
  Confinement,
  type Role,
} from '../../../src/network/security/index.ts';
import { methods } from '../../../src/network/session/index.ts';
import { RelayedPort } from '../../../src/network/session/node-client/relayed-port.ts';
import { readSlots, type SlotMap, slotOf } from '../../../src/protocols/metadata/index.ts';
import { must } from '../../../src/runtime/base/index.ts';
import { type FramePort, keepProcessAlive, noListener } from '../../../src/runtime/io/index.ts';
import { eventually } from '../../deploy/eventually.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { NodeWorld } from '../../worlds/nodes.ts';
import { authority, client, issueFor, node } from '../security/certificates.ts';

export function confined(name: string, sublevels: Record<string, Role[]>): CertificateIdentity {
  const entries = Object.entries(sublevels).map(([path, roles]) => [path, new Set(roles)] as const);
  return { kind: 'client', cluster: 'shop', name, roles: new Set(), sublevels: new Map(entries) };
}

export const identities = {
  admin: client('admin', 'read', 'write', 'admin'),
  shop: confined('shop', { shop: ['read', 'write'], catalog: ['read'] }),
  blog: confined('blog', { blog: ['read', 'write'] }),
  peer: node(1, 2, 3),
};
export type Who = keyof typeof identities;

export const ownerOf = (who: Who): string => Confinement.of(identities[who])?.owner ?? '';

export class TwoApplications {
  readonly #root = temporaryFolder();
  readonly #machine = thisMachine();
  readonly #closing: (() => unknown)[] = [keepProcessAlive()];
  #slots: SlotMap | null = null;
  #world: NodeWorld | null = null;

  get nodes(): RunningNode[] {
    return this.#world?.nodes ?? [];
  }

  async start(): Promise<this> {
    const certificates = this.folderOf('node', node(1, 2, 3));
    this.#world = await NodeWorld.onSockets(3, { certificates, shards: 3 });
    await this.#world.start(1);
    // Otherwise the nodes would spread the leaders among them on a busy host.
    await this.#world.startAll([2, 3], { leadLast: true }, [1]);
    // Hand-made calls follow no change of leader, so the first node must serve all shards.
    await eventually(async () => {
      const first = await this.caller('admin');
      const confirms = [0, 1, 2, 3].map((shard) => first.call(methods.confirm, shard));
      await Promise.all(confirms).finally(() => first.close());
    });
    const caller = await this.atLeader('admin', 0);
    const get = (key: Uint8Array) => caller.call(methods.get, 0, { kind: 'newest' }, key);
    this.#slots = await readSlots(get);
    return this;
  }

  async stop(): Promise<void> {
    const [release, ...others] = this.#closing;
    for (const close of others.reverse()) await close();
    await this.#world?.close();
    rmSync(this.#root, { recursive: true, force: true });
    release?.();
  }

  folderOf(name: string, identity: CertificateIdentity): string {
    const folder = join(this.#root, `certs-${name}`);
    if (mkdirSync(folder, { recursive: true }) === undefined) return folder;
    const { certificate, key } = issueFor(identity);
    const files = { 'ca.crt': authority.certificate, 'tls.crt': certificate, 'tls.key': key };
    for (const [file, text] of Object.entries(files)) writeFileSync(join(folder, file), text);
    return folder;
  }

  async connect(who: Who): Promise<Themis> {
    const addresses = this.nodes.map(({ address }) => address);
    const db = await connect(addresses, { certificates: this.folderOf(who, identities[who]) });
    this.#closing.push(() => db.close());
    return db;
  }

  async channel(who: Who, at: RunningNode = must(this.nodes[0], 'it runs')): Promise<RpcChannel> {
    const folder = this.folderOf(who, identities[who]);
    const channels = await openChannels(folder, 'any', this.#machine);
    this.#closing.push(() => channels.close());
    return channels.client.shared(at.address);
  }

  /** A session without any check of a client. */
  async caller(who: Who, at?: RunningNode): Promise<Caller> {
    return this.#callerOn((await this.channel(who, at)).openSession());
  }

  /** The same, relayed by another node or by `to` itself. */
  async relayed(who: Who, through: RunningNode, to: RunningNode): Promise<Caller> {
    const port = new RelayedPort(await this.caller(who, through), numberOf(to));
    const hello = await new Promise<Uint8Array>((received, ended) => {
      port.listener = { ...noListener, received, ended };
    });
    const caller = this.#callerOn(port);
    port.listener.received(hello);
    return caller;
  }

  shardOf(key: string): number {
    const slot = slotOf(Buffer.from(key), this.#machine.kernel);
    return must(this.#slots, 'it has started').ownerOf(slot);
  }

  leaderOf(shard: number): Promise<RunningNode> {
    return eventually(async () => {
      const { groups } = await must(this.nodes[0], 'it runs').health();
      const { leader } = must(
        groups.find(({ group }) => group === shard),
        'it exists',
      );
      return must(
        this.nodes.find((one) => numberOf(one) === leader),
        'a node leads the shard',
      );
    });
  }

  async atLeader(who: Who, shard: number): Promise<Caller> {
    return this.caller(who, await this.leaderOf(shard));
  }

  /** The entries that all nodes have written so far. */
  audited(): AuditEntry[] {
    return this.nodes.flatMap((_, at) => {
      const file = join(must(this.#world, 'it has started').folder(at + 1), 'audit.log');
      const text = readFileSync(file, { encoding: 'utf8', flag: 'a+' });
      return text
        .split('\n')
        .slice(0, -1)
        .map((line) => JSON.parse(line));
    });
  }

  #callerOn(port: FramePort): Caller {
    const caller = new Caller(port, this.#machine);
    this.#closing.push(() => caller.close());
    return caller;
  }
}

export const numberOf = (one: RunningNode): number => must(one.status().node, 'it has joined');
