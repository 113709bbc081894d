/** A client of neighbours.ts. It keeps its connections from one run to the next. */
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '../../src/api/client/index.ts';
import { serveIsolated } from '../harness/index.ts';

export type HeavyLoad = 'scan' | 'getMany' | 'batch';

export interface NeighbourRun {
  readonly nodes: readonly string[];
  /** `get` is paced; `warm` sends the same gets without pauses. */
  readonly load: HeavyLoad | 'fill' | 'warm' | 'get';
  readonly ms: number;
}

export interface NeighbourSample {
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly keysPerSecond: number;
}

type Client = Awaited<ReturnType<typeof connect<string, string>>>;

/** A loop without pauses would take most of its samples while the node is idle. */
const getPauseMs = 4;
const value = 'v'.repeat(100);
const keysOf = (prefix: string, length: number) => Array.from({ length }, (_, i) => prefix + i);
const putsOf = (keys: string[]) => keys.map((key) => ({ type: 'put', key, value }) as const);
const [lightKeys, readKeys] = [keysOf('light:', 100), keysOf('read:', 30_000)];
const batch = putsOf(keysOf('written:', 10_000));
let next = 0;

async function get(db: Client): Promise<number> {
  const found = await db.get(lightKeys[next++ % lightKeys.length] as string);
  return found === value ? 1 : Number.NaN;
}

/** Each resolves with the number of keys that it has read or written. */
const calls: Record<NeighbourRun['load'], (db: Client) => Promise<number>> = {
  get,
  warm: get,
  fill: (db) => db.batch(putsOf([...lightKeys, ...readKeys])).then(() => 0),
  scan: async (db) => (await db.iterator({ gte: 'read:', lt: 'read;' }).all()).length,
  getMany: async (db) => (await db.getMany(readKeys)).length,
  batch: (db) => db.batch(batch).then(() => batch.length),
};

let client: Promise<Client> | null = null;

serveIsolated(async (request): Promise<NeighbourSample> => {
  const { nodes, load, ms } = request as NeighbourRun;
  client ??= connect(nodes, { insecure: true });
  const db = await client;
  const beganMs = performance.now();
  const latencies: number[] = [];
  let keys = 0;
  do {
    if (load === 'get') await sleep(getPauseMs);
    const calledMs = performance.now();
    keys += await calls[load](db);
    latencies.push(performance.now() - calledMs);
  } while (load !== 'fill' && performance.now() - beganMs < ms);
  const keysPerSecond = (1000 * keys) / (performance.now() - beganMs);
  latencies.sort((a, b) => a - b);
  const at = (share: number) => latencies[Math.floor(share * latencies.length)] as number;
  return { p50Ms: at(0.5), p99Ms: at(0.99), keysPerSecond };
});
