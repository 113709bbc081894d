/** Nodes of Themis on loopback. */
import { type ChildProcess, fork } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { connect } from '../../src/api/client/index.ts';
import { RpcClient, statusOf } from '../../src/network/rpc/index.ts';
import { must, ThemisError } from '../../src/runtime/base/index.ts';
import { nodeTimers } from '../../src/runtime/io/index.ts';
import { entryUrl } from '../harness/index.ts';
import { endProcesses, freeAddresses, type KillableMembers } from './processes.ts';

export interface ThemisMembers extends KillableMembers {
  /** Writes a key, and finds its shard: `leader` and `applied` are about that one. */
  locate(key: string): Promise<void>;
  close(): Promise<void>;
}

interface Nodes {
  readonly addresses: readonly string[];
  readonly processes: readonly ChildProcess[];
  /** Starts a node again whose process has ended. */
  start(at: number): Promise<void>;
  close(): Promise<void>;
}

/** `certificates`: a folder; without it nothing is encrypted. */
export async function startNodes(
  folder: string,
  count: number,
  options: { readonly shards?: number | undefined; readonly certificates?: string },
): Promise<Nodes> {
  fs.mkdirSync(folder, { recursive: true });
  const addresses = await freeAddresses(count);
  const processes: ChildProcess[] = [];
  const start = (at: number): Promise<void> => {
    const child = fork(entryUrl('../cluster/node-child.ts'));
    processes[at] = child;
    const directory = path.join(folder, `${at}`);
    return begin(child, { ...options, directory, listen: addresses[at], peers: addresses });
  };
  const close = () => endProcesses(processes);
  try {
    await Promise.all(addresses.map((_, at) => start(at)));
  } catch (error) {
    await close();
    throw error;
  }
  return { addresses, processes, start, close };
}

/** Without encryption. */
export async function startThemis(
  folder: string,
  count: number,
  shards?: number,
): Promise<ThemisMembers> {
  const nodes = await startNodes(folder, count, { shards });
  const { addresses, processes, start } = nodes;
  const client = new RpcClient({ certificates: null, timers: nodeTimers() });
  const channels = addresses.map((address) => client.channel(address));
  const close = async (): Promise<void> => {
    for (const channel of channels) channel.close();
    await nodes.close();
  };
  const replicas = async () => {
    const answers = await Promise.all(channels.map((channel) => statusOf(channel)));
    return answers.flatMap(({ node, replicas: own }) => own.map((own) => ({ node, ...own })));
  };
  /** The replica that leads the shard; its address is that of the node that was asked. */
  const leading = async (shard: number) => {
    const answers = await Promise.all(channels.map((channel) => statusOf(channel)));
    for (const [at, { node, replicas }] of answers.entries()) {
      const replica = replicas.find((one) => one.shard === shard && one.leader === node);
      if (replica !== undefined) return { address: must(addresses[at], 'a node'), replica };
    }
    throw new ThemisError('THEMIS_TASK_FAILED', `Shard ${shard} has no leader.`);
  };
  let loaded = 0;
  return {
    addresses,
    processes,
    close,
    leader: async () => (await leading(loaded)).address,
    killLeader: async () => {
      const at = addresses.indexOf((await leading(loaded)).address);
      await endProcesses([must(processes[at], 'a process')]);
      return () => start(at);
    },
    applied: async () => Number((await leading(loaded)).replica.appliedIndex),
    locate: async (key) => {
      const before = await replicas();
      const db = await connect(addresses, { insecure: true });
      for (let i = 0; i < 100; i++) await db.put(key, '');
      await db.close();
      const grown = (await replicas()).map((now) => {
        const old = before.find(({ node, shard }) => node === now.node && shard === now.shard);
        return { shard: now.shard, by: Number(now.appliedIndex) - Number(old?.appliedIndex ?? 0) };
      });
      loaded = must(grown.toSorted((a, b) => b.by - a.by)[0], 'a shard').shard;
    },
  };
}

/** Resolves when the node serves. */
function begin(child: ChildProcess, options: object): Promise<void> {
  return new Promise((resolve, reject) => {
    child.once('message', () => resolve());
    child.once('exit', (code) => {
      reject(new ThemisError('THEMIS_TASK_FAILED', `A node ended with ${code}.`));
    });
    child.send(options);
  });
}
