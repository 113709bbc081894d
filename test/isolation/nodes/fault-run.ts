/**
 * Bank and list-append with every kind of read, and a watch, on three nodes. Nodes and clients are
 * processes, which are killed, stopped and cut off while shards are split. The seed decides calls
 * and faults, not their timing; so a run that fails leaves its history in a folder.
 */
import { appendFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { assert } from '../../../src/base/index.js';
import { ApiClient } from '../../../src/chaos/workloads/api-client.js';
import {
  type ClientRecord,
  callsOf,
  expectedCalls,
  isolationOf,
  judge,
  tallyOf,
} from '../../../src/chaos/workloads/observations.js';
import { findWatchAnomalies } from '../../../src/checker/index.js';
import { type Anomaly, anomaly } from '../../../src/checker/isolation/anomaly.js';
import { mustBeClean } from '../../../src/checker/isolation/check.js';
import { seededRandom } from '../../../src/io/index.js';
import type { ProtocolName } from '../../../src/transaction/index.js';
import { type Client, inTime, NodeProcesses, whole } from '../../crash/node-processes.js';
import { freeAddresses } from '../../server/free-ports.js';
import { type ClientTask, generationSince, machineMs, type WatchedCommit } from './client-job.js';
import { ClientProcess } from './client-process.js';
import { clientFaults, firstShards, nodeFaults, nodes } from './faults.js';
import { LoopbackLinks } from './loopback-links.js';

export interface FaultRunOptions {
  readonly protocol: ProtocolName;
  readonly seconds: number;
  readonly seed: number;
}

const callers = 3;
const seatsOfCaller = 3;
/** For the watch to show the last commit. */
const catchUpMs = 30_000;

/** Throws what the run broke; returns what it did. */
export async function runWithFaults(options: FaultRunOptions): Promise<string> {
  const addresses = await freeAddresses(nodes.length);
  const links = await LoopbackLinks.open(addresses, nodes.length + callers + 1);
  const places = { addresses, certificates: null, launcher: (node: number) => links.command(node) };
  const run = new FaultRun(options, new NodeProcesses(nodes.length, places, firstShards), links);
  try {
    const did = await run.play();
    rmSync(run.folder, { recursive: true });
    return did;
  } catch (error) {
    const more = run.exits.map(({ text }) => `\n${text}`).join('');
    throw new Error(`The history and the faults are in ${run.folder}${more}`, { cause: error });
  } finally {
    await run.close();
  }
}

class FaultRun {
  readonly folder = mkdtempSync(join(tmpdir(), 'themis-history-'));
  /** Clients that exited by themselves. */
  readonly exits: Anomaly[] = [];
  readonly #options: FaultRunOptions;
  readonly #cluster: NodeProcesses;
  readonly #links: LoopbackLinks;
  readonly #callers: readonly ClientProcess[];
  readonly #watcher: ClientProcess;
  readonly #faults = new Map<string, number>();
  readonly #startMs = machineMs();
  #numbers = 0;

  constructor(options: FaultRunOptions, cluster: NodeProcesses, links: LoopbackLinks) {
    this.#options = options;
    this.#cluster = cluster;
    this.#links = links;
    this.#callers = Array.from({ length: callers }, (_, at) => {
      const seats = Array.from({ length: seatsOfCaller }, (_, seat) => seat * callers + at);
      return this.#clientOf(`client-${at + 1}`, at, () => {
        const number = this.#numbers;
        this.#numbers += seats.length;
        return { ...options, kind: 'calls', seats, number, startMs: this.#startMs };
      });
    });
    this.#watcher = this.#clientOf('watcher', callers, (self) => {
      return { kind: 'watch', since: self.lines<WatchedCommit>().at(-1)?.position ?? null };
    });
  }

  async play(): Promise<string> {
    await this.#cluster.start(...nodes);
    await whole(await this.#cluster.connect());
    await this.#watcher.start();
    await Promise.all(this.#callers.map((client) => client.start()));
    await until('the watch has a position', async () => this.#watcher.lines().length > 0);
    await this.#suffer();
    const db = await this.#cluster.connect();
    await whole(db);
    await Promise.all(this.#callers.map((client) => client.end()));
    await until('no transaction is left', async () => (await db.transactions.list()).length === 0);
    const observations = this.#callers.flatMap((client) => client.lines<ClientRecord>());
    await this.#readAll(db, observations);
    const anomalies = [...judge(observations), ...(await this.#judgeWatch(observations))];
    await this.#watcher.end();
    writeFileSync(join(this.folder, 'anomalies'), anomalies.map(({ text }) => text).join('\n'));
    mustBeClean([...this.exits, ...anomalies], isolationOf(this.#options.protocol));
    const { done, failed } = tallyOf(observations);
    const missing = expectedCalls.filter((call) => !done.has(call));
    assert(missing.length === 0, `no ${missing.join(', ')} succeeded; failures: ${listed(failed)}`);
    const watched = `${this.#watcher.lines().length} commits watched`;
    return [listed(done), watched, listed(this.#faults), `failed: ${listed(failed)}`].join('; ');
  }

  async close(): Promise<void> {
    await Promise.all([...this.#callers, this.#watcher].map((client) => client.kill()));
    await this.#cluster.close();
    this.#links.close();
  }

  async #suffer(): Promise<void> {
    const { seed, seconds } = this.#options;
    const stop = new AbortController();
    const timer = setTimeout(() => stop.abort(), seconds * 1000);
    const note = (kind: string, target: string): void => {
      this.#faults.set(kind, 1 + (this.#faults.get(kind) ?? 0));
      appendFileSync(join(this.folder, 'faults'), `${machineMs().toFixed(0)} ${kind} ${target}\n`);
    };
    const clients = [...this.#callers, this.#watcher];
    const scene = { cluster: this.#cluster, links: this.#links, clients, note };
    // Both series end before anything is closed, also when one of them fails.
    const outcomes = await Promise.allSettled(
      [nodeFaults, clientFaults].map((series) => {
        const random = seededRandom(seed).stream(series.name);
        return series({ ...scene, random }, stop.signal).finally(() => stop.abort());
      }),
    );
    clearTimeout(timer);
    for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
  }

  #readAll(db: Client, observations: ClientRecord[]): Promise<void> {
    const { protocol, seed } = this.#options;
    const generation = () => generationSince(this.#startMs);
    const reader = new ApiClient({
      ...{ db, protocol, generation, number: this.#numbers, seat: -1, now: machineMs },
      random: seededRandom(seed).stream('last reads'),
      pause: async () => undefined,
      record: (observation) => observations.push(observation),
    });
    return reader.readAll(generation());
  }

  async #judgeWatch(observations: readonly ClientRecord[]): Promise<Anomaly[]> {
    const calls = callsOf(observations);
    for (const endMs = machineMs() + catchUpMs; ; await delay(1_000)) {
      const changes = this.#watcher.lines<WatchedCommit>().flatMap((commit) => commit.changes);
      const anomalies = findWatchAnomalies(calls, changes);
      const mayCatchUp = anomalies.some(({ name }) => name === 'watch-gap');
      if (!mayCatchUp || this.exits.length > 0 || machineMs() > endMs) return anomalies;
    }
  }

  #clientOf(name: string, at: number, nextTask: (self: ClientProcess) => ClientTask) {
    const host = nodes.length + 1 + at;
    return new ClientProcess({
      ...{ name, host, nextTask, endpoints: this.#cluster.addresses },
      launcher: this.#links.command(host),
      file: join(this.folder, name),
      failed: (text) => this.exits.push(anomaly('error', text, [])),
    });
  }
}

async function until(what: string, holds: () => Promise<boolean>): Promise<void> {
  let isOver = false;
  const poll = async (): Promise<void> => {
    while (!isOver && !(await holds())) await delay(100);
  };
  await inTime(poll(), () => what).finally(() => {
    isOver = true;
  });
}

function listed(counts: ReadonlyMap<string, number>): string {
  const sorted = [...counts].sort(([a], [b]) => a.localeCompare(b));
  return sorted.map(([name, count]) => `${count} ${name}`).join(', ') || 'none';
}
