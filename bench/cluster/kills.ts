/**
 * How long writes wait when the process of a leader is killed: from its end to the answer to a
 * write that is sent then. Others keep writing meanwhile, and each of them must succeed.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { connect } from '../../src/client/index.js';
import type { Sample } from '../harness/index.js';
import { Meter } from '../kv/index.js';
import type { EtcdMembers } from './etcd-members.js';
import type { KillableMembers } from './processes.js';
import type { ThemisMembers } from './themis-members.js';

export interface KillRun {
  readonly kills: number;
  readonly inFlight: number;
  readonly valueBytes: number;
  readonly signal: AbortSignal;
}

/** Keys with this part have one shard. */
const hot = '{hot}';
const betweenMs = 50;
/** How long all members are up before the next leader is killed. */
const wholeMs = 500;

export async function killThemis(members: ThemisMembers, run: KillRun): Promise<Sample> {
  await members.locate(hot);
  const db = await connect(members.addresses, { insecure: true });
  try {
    return await measure(members, run, (key, value) => db.put(key, value));
  } finally {
    await db.close();
  }
}

export function killEtcd(members: EtcdMembers, run: KillRun): Promise<Sample> {
  return measure(members, run, members.put);
}

/**
 * Sends a write every 50 ms until one is answered, because etcd drops those that it takes without
 * a leader, and answers after 7 s. Returns all of them.
 */
async function firstAnswered(put: () => Promise<void>): Promise<Promise<void>[]> {
  const writes: Promise<void>[] = [];
  for (;;) {
    writes.push(put());
    const isAnswered = Promise.race(writes).then(() => true);
    if (await Promise.race([isAnswered, delay(betweenMs, false)])) return writes;
  }
}

async function measure(
  members: KillableMembers,
  { kills, inFlight, valueBytes, signal }: KillRun,
  put: (key: string, value: string) => Promise<void>,
): Promise<Sample> {
  const meter = new Meter();
  const value = 'v'.repeat(valueBytes);
  const began = performance.now();
  let isOver = false;
  const write = async (lane: number): Promise<void> => {
    for (let i = 0; !isOver; i++) await put(`${hot}${lane}:${i % 100}`, value);
  };
  const kill = async (): Promise<void> => {
    const sent: Promise<void>[] = [];
    try {
      for (let i = 0; i < kills; i++) {
        await delay(wholeMs, undefined, { signal });
        const restart = await members.killLeader();
        const ended = performance.now();
        const writes = await firstAnswered(() => put(`${hot}first`, value));
        meter.histogram.record((performance.now() - ended) * 1e6);
        await restart();
        sent.push(...writes);
      }
    } finally {
      isOver = true;
    }
    await Promise.all(sent);
  };
  await Promise.all([kill(), ...Array.from({ length: inFlight }, (_, lane) => write(lane))]);
  const sample = meter.sample({ operations: kills, elapsedMs: performance.now() - began });
  return { ...sample, cpuUsPerOperation: Number.NaN };
}
