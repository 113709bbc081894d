/**
 * Clusters whose network fails: three nodes and their clients, each at a host of its own. What the
 * clients saw is linearizable, every acknowledged write is there, and the cluster is whole again
 * by itself within a minute.
 */
import { execFileSync } from 'node:child_process';
import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import * as assert from 'uvu/assert';
import { must } from '../../src/base/index.js';
import {
  checkLinearizability,
  type History,
  type KeyValueInput,
  type KeyValueOutput,
  keyValueModel,
  operationsOf,
} from '../../src/checker/index.js';
import { type RandomStream, seededRandom } from '../../src/io/index.js';
import { program } from '../admin/cli/spawn-cli.js';
import { NodeProcesses } from '../crash/node-processes.js';
import { historyToLines, keyValueCodec } from '../linearizability/history-file.js';
import { Hosts } from './hosts.js';
import { NetworkClients } from './network-clients.js';

interface Scene {
  readonly hosts: Hosts;
  readonly cluster: NodeProcesses;
  readonly clients: NetworkClients;
  readonly random: RandomStream;
  /** Of the first shard, when the scenario begins. */
  readonly leader: number;
  readonly followers: readonly number[];
}

interface Scenario {
  readonly run: (scene: Scene) => Promise<void>;
  /** No call may fail. */
  readonly isSmooth?: boolean;
}

const nodes = [1, 2, 3];
/** For a second process of a node. */
const spareHost = 4;
const clientHost = 5;
const port = 7101;

export const networkScenarios: Readonly<Record<string, Scenario>> = {
  'network: a leader is cut off from everybody': {
    run: async ({ hosts, clients, leader, followers }) => {
      hosts.cut(leader, [...followers, clientHost]);
      await clients.more(300);
    },
  },
  'network: a leader is cut off from the nodes, and clients still reach it': {
    run: async ({ hosts, clients, leader, followers }) => {
      hosts.cut(leader, followers);
      await clients.more(300);
    },
  },
  'network: a leader sends and does not receive': {
    run: async ({ hosts, clients, leader, followers }) => {
      for (const follower of followers) hosts.drop(follower, leader);
      await clients.more(300);
    },
  },
  'network: a leader receives and cannot send': {
    run: async ({ hosts, clients, leader, followers }) => {
      for (const follower of followers) hosts.drop(leader, follower);
      await clients.more(300);
    },
  },
  'network: a leader and a follower do not see each other, both see the third node': {
    run: async ({ hosts, clients, random, leader, followers }) => {
      hosts.cut(leader, [must(followers[random.below(2)], 'a follower')]);
      await clients.more(600);
    },
  },
  'network: one packet of ten is lost': {
    run: async ({ hosts, clients }) => {
      for (const node of nodes) {
        const others = [...nodes, clientHost].filter((other) => other > node);
        hosts.cut(node, others, 10);
      }
      await clients.more(200);
    },
  },
  'network: clients do not reach a leader that the nodes reach': {
    run: async ({ hosts, clients, leader }) => {
      hosts.cut(clientHost, [leader]);
      // Other nodes pass calls on.
      await clients.more(300);
      hosts.heal();
      await clients.more(300);
    },
  },
  'network: a leader stands still for ten seconds': {
    run: async ({ cluster, clients, leader }) => {
      await Promise.all([cluster.pause(leader, 10_000), clients.more(300)]);
    },
  },
  'network: the link of a leader fails every other second': {
    run: async ({ hosts, clients, leader, followers }) => {
      for (let times = 0; times < 10; times++) {
        hosts.cut(leader, [...followers, clientHost]);
        await setTimeout(1000);
        hosts.heal();
        await setTimeout(1000);
      }
      await clients.more(300);
    },
  },
  'network: a node is started twice': { run: startTwice },
  'network: all nodes restart, one after the other, and no call fails': {
    isSmooth: true,
    run: async ({ cluster, clients }) => {
      for (const node of nodes) {
        await cluster.end(node, 'SIGTERM');
        await clients.more(200);
        await cluster.start(node);
        await clients.ask('whole');
      }
    },
  },
};

/** A copy of its folder is started at another host: first beside it, then while it is cut off. */
async function startTwice({ hosts, cluster, clients, leader, followers }: Scene): Promise<void> {
  const copy = async (): Promise<void> => {
    await cluster.end(leader, 'SIGTERM');
    cpSync(cluster.folder(leader), cluster.folder(spareHost), { recursive: true });
    await cluster.start(leader);
    await clients.ask('whole');
  };
  await copy();
  const refusal = await cluster.start(spareHost).catch(String);
  assert.match(String(refusal), /is another process that is node/);
  await clients.more(200);
  cluster.empty(spareHost);
  await copy();
  hosts.cut(leader, [...followers, spareHost, clientHost]);
  await clients.more(200);
  await cluster.start(spareHost);
  await clients.more(200);
  hosts.heal();
  assert.match(await cluster.ended(leader), /Another process was started as node/);
}

/** Throws what the scenario broke; returns what it did. */
export async function playOnNetwork({ run, isSmooth }: Scenario, seed: number): Promise<string> {
  const hosts = new Hosts(clientHost);
  const addresses = [...nodes, spareHost].map((node) => `${hosts.address(node)}:${port}`);
  const certificates = join(tmpdir(), `themis-certificates-${process.pid}-${seed}`);
  const launcher = (node: number): readonly string[] => hosts.command(node);
  const cluster = new NodeProcesses(nodes.length, { addresses, certificates, launcher });
  let clients: NetworkClients | null = null;
  try {
    execFileSync(process.execPath, [program, 'cert', 'init', '--certs', certificates]);
    await cluster.start(...nodes);
    const endpoints = addresses.slice(0, nodes.length);
    const job = { endpoints, certificates, seed, clients: 8 };
    clients = await NetworkClients.start(hosts.command(clientHost), job);
    await clients.ask('whole');
    await clients.more(100);
    const leader = must(await clients.ask('leader'), 'the shard has a leader');
    const followers = nodes.filter((node) => node !== leader);
    const random = seededRandom(seed).stream('faults');
    await run({ hosts, cluster, clients, random, leader, followers });
    hosts.heal();
    const healed = performance.now();
    await clients.ask('whole');
    const wholeMs = performance.now() - healed;
    const history = await clients.ask('history');
    const failures = await clients.ask('failures');
    if (isSmooth === true) assert.equal(failures, []);
    mustBeExplained(history, seed);
    for (const failure of failures) console.log(`        ${failure}`);
    return `${summaryOf(history)}, whole after ${inSeconds(wholeMs)}`;
  } catch (error) {
    const failures = await clients?.ask('failures').catch(String);
    throw new Error(`Failures of calls: ${JSON.stringify(failures)}`, { cause: error });
  } finally {
    await clients?.end();
    await cluster.close();
    hosts.remove();
    rmSync(certificates, { recursive: true, force: true });
  }
}

type KeyValueHistory = History<KeyValueInput, KeyValueOutput>;

/** A history that fails stays, as a file. */
function mustBeExplained(history: KeyValueHistory, seed: number): void {
  const verdict = checkLinearizability(keyValueModel, operationsOf(history));
  if (verdict.kind === 'linearizable') return;
  const file = join(tmpdir(), `themis-history-${seed}.jsonl`);
  writeFileSync(file, historyToLines(keyValueCodec, history));
  assert.unreachable(`${file}: ${verdict.text}`);
}

function summaryOf(history: KeyValueHistory): string {
  const answers = history.filter(({ type }) => type === 'ok');
  const failed = history.filter(({ type }) => type === 'fail' || type === 'info').length;
  const pauses = answers.slice(1).map(({ time }, at) => time - (answers[at]?.time ?? time));
  const longestMs = pauses.reduce((a, b) => Math.max(a, b), 0) / 1e6;
  return `${answers.length} calls, ${failed} failed, longest pause ${inSeconds(longestMs)}`;
}

function inSeconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
