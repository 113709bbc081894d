/** Bad luck for clusters of processes, by name; each leaves them whole with every acknowledged write. */

import { cpSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import * as assert from 'uvu/assert';
import { must } from '../../src/base/index.js';
import { nodeTimers } from '../../src/io/index.js';
import type { ClusterChange } from '../../src/metadata/index.js';
import { MetadataClient, RpcClient } from '../../src/rpc/index.js';
import type { ProtocolName } from '../../src/transaction/index.js';
import { BankClients } from './bank-clients.js';
import { type Client, NodeProcesses, Writers, whole } from './node-processes.js';

interface Scene {
  readonly cluster: NodeProcesses;
  readonly db: Client;
  readonly writers: Writers;
}

interface Scenario {
  readonly run: (scene: Scene) => Promise<void>;
  /** Writes may fail, with an error that says so. */
  readonly mayFail?: boolean;
  readonly shards?: number;
}

const nodes = [1, 2, 3] as const;
/** So that transfers write three or more, which three-phase commit takes. */
const transferShards = 4;

export const scenarios: Readonly<Record<string, Scenario>> = {
  'kill the leader of a shard': {
    run: async ({ cluster, db, writers }) => {
      const leader = await leaderOf(db, 1);
      await cluster.end(leader, 'SIGKILL');
      await writers.more(200);
      await cluster.start(leader);
    },
  },
  'restart all nodes, one after the other': {
    run: async ({ cluster, db, writers }) => {
      for (const node of nodes) {
        await cluster.end(node, 'SIGTERM');
        await writers.more(50);
        await cluster.start(node);
        await whole(db);
      }
    },
  },
  'replace all nodes by empty ones, one after the other': {
    run: async ({ cluster, db, writers }) => {
      for (const node of nodes) {
        await cluster.end(node, 'SIGKILL');
        cluster.empty(node);
        await cluster.start(node);
        await writers.more(50);
        await whole(db);
      }
    },
  },
  'kill all nodes at once': {
    mayFail: true,
    run: async ({ cluster, writers }) => {
      await Promise.all(nodes.map((node) => cluster.end(node, 'SIGKILL')));
      await cluster.start(...nodes);
      await writers.more(50);
    },
  },
  'kill clients and leaders in the middle of transfers': killsBetweenTransfers('two-phase'),
  'kill clients and leaders under three-phase commit': killsBetweenTransfers('three-phase'),
  'kill clients and leaders under percolator': killsBetweenTransfers('percolator'),
  'a leader stands still': {
    run: async ({ cluster, db, writers }) => {
      await cluster.pause(await leaderOf(db, 2), 3_000);
      await writers.more(200);
    },
  },
  'an older copy of a folder comes back': {
    run: async ({ cluster, writers }) => {
      await cluster.end(2, 'SIGTERM');
      cpSync(cluster.folder(2), `${cluster.root}/old`, { recursive: true });
      await cluster.start(2);
      await writers.more(100);
      await cluster.end(2, 'SIGKILL');
      cluster.empty(2);
      cpSync(`${cluster.root}/old`, cluster.folder(2), { recursive: true });
      await cluster.start(2);
    },
  },
  'split shards': {
    run: async ({ cluster, db, writers }) => {
      // The second one is taken when the first is over.
      for (const shard of [1, 2, 3]) await change(cluster, { kind: 'split', shard });
      await cluster.until(db, (replicas) => replicas.length === 3 * 6);
      await writers.more(200);
    },
  },
  'kill the nodes that lead while shards are split': {
    run: async ({ cluster, db, writers }) => {
      for (const shard of [1, 2]) {
        await change(cluster, { kind: 'split', shard });
        for (const group of [0, shard]) {
          const leader = await leaderOf(db, group);
          await cluster.end(leader, 'SIGKILL');
          await writers.more(50);
          await cluster.start(leader);
        }
      }
    },
  },
  'a node joins, and another one leaves': {
    run: async ({ cluster, db, writers }) => {
      await cluster.start(4);
      await writers.more(200);
      await change(cluster, { kind: 'remove', node: 1 });
      await cluster.until(db, (replicas) => replicas.every(({ node }) => node !== 1));
      await writers.more(100);
      await cluster.end(1, 'SIGTERM');
      await writers.more(100);
    },
  },
};

/**
 * Kills a client, then the leader of a shard, for each of `shards`. Money is neither made nor lost,
 * each client knows what it did, and no transaction is left.
 */
export function killsBetweenTransfers(
  protocol: ProtocolName,
  shards: readonly number[] = [1, 2, 3],
): Scenario {
  const run = async ({ cluster, db }: Scene): Promise<void> => {
    const endpoints = cluster.addresses.slice(0, nodes.length);
    const bank = await BankClients.open(db, endpoints, protocol);
    try {
      bank.start();
      for (const shard of shards) {
        bank.start();
        await bank.more(20);
        await bank.kill();
        await bank.audit(db);
        const leader = await leaderOf(db, shard);
        await cluster.end(leader, 'SIGKILL');
        await bank.more(10);
        await cluster.start(leader);
      }
      await bank.verify(db);
    } finally {
      await bank.close();
    }
  };
  return { run, shards: transferShards };
}

/** Throws what the scenario broke; returns how many writes it took. */
export async function play({ run, mayFail = false, shards = 2 }: Scenario): Promise<number> {
  const cluster = await NodeProcesses.create(nodes.length, shards);
  try {
    await cluster.start(...nodes);
    const db = await cluster.connect();
    const writers = new Writers(db, 8);
    await writers.more(100);
    await run({ cluster, db, writers });
    await whole(db);
    const failures = await writers.verify();
    if (!mayFail) assert.equal(failures, []);
    return writers.acknowledged;
  } finally {
    await cluster.close();
  }
}

async function leaderOf(db: Scene['db'], shard: number): Promise<number> {
  const { groups = [] } = await db.info();
  return must(groups[shard]?.leader, 'the shard has a leader');
}

/** Asks each node until the one that leads the metadata shard has done it. */
export async function change({ addresses }: NodeProcesses, wanted: ClusterChange): Promise<void> {
  const client = new RpcClient({ certificates: null, timers: nodeTimers() });
  const calls = addresses.map((address) => new MetadataClient(client.channel(address)));
  const errors: string[] = [];
  for (let tries = 0; tries < 100; tries++) {
    for (const call of calls) {
      try {
        await call.change(wanted);
        return;
      } catch (error) {
        errors.push(String(error));
      }
    }
    await delay(100);
  }
  throw new Error(`Nobody does ${JSON.stringify(wanted)}: ${errors.slice(-4).join('; ')}`);
}
