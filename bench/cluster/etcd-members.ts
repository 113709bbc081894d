/** Members of etcd on loopback, from the PATH, with its defaults. */
import { type ChildProcess, spawn } from 'node:child_process';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { must, ThemisError } from '../../src/runtime/base/index.ts';
import type { SuiteResult } from '../harness/index.ts';
import { loadClient } from './accounts.ts';
import type { ClusterOptions } from './options.ts';
import { versionOf } from './primaries.ts';
import { endProcesses, freeAddresses, type KillableMembers } from './processes.ts';

const startMsMax = 30_000;
const retryMs = 20;

interface EtcdStatus {
  readonly leader?: string;
  readonly header: { readonly member_id: string; readonly revision?: string };
}

export interface EtcdMembers extends KillableMembers {
  /** Writes through whichever member answers first, again and again until one does. */
  put(key: string, value: string): Promise<void>;
  close(): Promise<void>;
}

/** Null where peers are not wanted, or with a note where etcd is missing. */
export async function startEtcdPeer(
  { folder, peers }: ClusterOptions,
  { notes, versions }: SuiteResult,
  count = 3,
): Promise<EtcdMembers | null> {
  const version = peers.includes('none') ? null : versionOf('etcd');
  if (version === null) {
    notes.push('nothing to compare with: needs etcd-server as a peer');
    return null;
  }
  versions['etcd'] = version;
  return startEtcd(path.join(folder, 'etcd'), count);
}

/** Also null, with a note, where etcd's client for Node.js is missing. */
export async function startEtcdForClient(
  options: ClusterOptions,
  result: SuiteResult,
  count: number,
): Promise<EtcdMembers | null> {
  const client = await loadClient('etcd3');
  if (client === null) {
    result.notes.push('etcd needs its client etcd3 (npm run bench:peers)');
    return null;
  }
  const members = await startEtcdPeer(options, result, count);
  if (members !== null) result.versions['etcd3'] = client.version;
  return members;
}

async function startEtcd(folder: string, count: number): Promise<EtcdMembers> {
  const addresses = await freeAddresses(2 * count);
  const [clients, peers] = [addresses.slice(0, count), addresses.slice(count)];
  const cluster = peers.map((peer, at) => `m${at}=http://${peer}`).join();
  const start = (at: number): ChildProcess => {
    const client = clients[at];
    const options = {
      name: `m${at}`,
      'data-dir': path.join(folder, `${at}`),
      'listen-client-urls': `http://${client}`,
      'advertise-client-urls': `http://${client}`,
      'listen-peer-urls': `http://${peers[at]}`,
      'initial-advertise-peer-urls': `http://${peers[at]}`,
      'initial-cluster': cluster,
    };
    const flags = Object.entries(options).map(([name, value]) => `--${name}=${value}`);
    return spawn('etcd', flags, { stdio: 'ignore' });
  };
  const processes = clients.map((_, at) => start(at));
  let isClosed = false;
  const leading = async () => {
    const asked = clients.map((client) => ask(client, 'maintenance/status', {}));
    const answers = (await Promise.all(asked)) as EtcdStatus[];
    const at = answers.findIndex(({ leader, header }) => leader === header.member_id);
    return { address: clients[at] ?? null, revision: Number(answers[at]?.header.revision ?? 0) };
  };
  /** Until all members answer and one of them leads. */
  const answering = async (): Promise<void> => {
    const end = performance.now() + startMsMax;
    const isLed = async (): Promise<boolean> => (await leading()).address !== null;
    while (!(await isLed().catch(() => false))) {
      if (performance.now() > end) {
        await endProcesses(processes);
        throw new ThemisError('THEMIS_TASK_FAILED', 'etcd elected no leader within 30 seconds.');
      }
      await delay(retryMs);
    }
  };
  const members: EtcdMembers = {
    addresses: clients,
    processes,
    leader: async () => must((await leading()).address, 'etcd has a leader'),
    applied: async () => (await leading()).revision,
    killLeader: async () => {
      const at = clients.indexOf(must((await leading()).address, 'etcd has a leader'));
      await endProcesses([must(processes[at], 'a process')]);
      return async () => {
        processes[at] = start(at);
        await answering();
      };
    },
    put: async (key, value) => {
      const body = { key: btoa(key), value: btoa(value) };
      const call = () => Promise.any(clients.map((client) => ask(client, 'kv/put', body)));
      while (!isClosed && !(await isDone(call()))) await delay(retryMs);
    },
    close: () => {
      isClosed = true;
      return endProcesses(processes);
    },
  };
  await answering();
  return members;
}

async function isDone(call: Promise<unknown>): Promise<boolean> {
  return call.then(
    () => true,
    () => false,
  );
}

async function ask(address: string, method: string, body: object): Promise<unknown> {
  const response = await fetch(`http://${address}/v3/${method}`, {
    method: 'POST',
    body: JSON.stringify(body),
  });
  const answer: unknown = await response.json();
  if (response.ok) return answer;
  throw new ThemisError('THEMIS_TASK_FAILED', `etcd refused ${method}: ${JSON.stringify(answer)}`);
}
