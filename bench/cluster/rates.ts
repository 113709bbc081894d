/**
 * The latency of puts against the offered rate, on three nodes and on three members of etcd. The
 * rate rises until a cluster has fallen behind twice in a row, since one stall may cause it once.
 */
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { assert } from '../../src/runtime/base/index.ts';
import { figure, inTurn, rowsOf, type SuiteResult } from '../harness/index.ts';
import { type EtcdMembers, startEtcdPeer } from './etcd-members.ts';
import { type ClusterOptions, majority } from './options.ts';
import { type Members, pidsOf } from './processes.ts';
import type { Offer, OfferRun } from './rates-run.ts';
import { startChild } from './run-in-child.ts';
import { startThemis } from './themis-members.ts';

const warmupRate = 8_000;
/** A window has at least the puts of this rate: 15,000 in 5 s, so 15 lie beyond the p99.9. */
const sampledRate = 3_000;
const keptUpShare = 0.9;
const timesBehindMax = 2;

export async function measureRates(options: ClusterOptions, result: SuiteResult): Promise<void> {
  const { valueBytes, seed, durationMs, offeredRates } = options;
  const side = (name: string, product: OfferRun['product'], members: Members) => {
    const child = startChild(name);
    const offer = async (offered: number, warmupMs: number, durationMs: number) => {
      const addresses = product === 'etcd' ? [await members.leader()] : members.addresses;
      const place = { product, addresses, servers: pidsOf(members.processes) };
      return child.ask<Offer>({ ...place, offered, warmupMs, durationMs, valueBytes, seed });
    };
    return { name, members, child, offer, timesBehind: 0 };
  };
  const nodes = await startThemis(path.join(options.folder, 'rates'), 3);
  const sides = [side('themis client', 'themis', nodes)];
  let etcd: EtcdMembers | null = null;
  try {
    etcd = await startEtcdPeer(options, result);
    if (etcd !== null) sides.push(side('etcd', 'etcd', etcd));
    for (const { members, offer } of sides) {
      const { operations } = (await offer(warmupRate, 0, options.warmupMs)).sample;
      // etcd's client is ours: its count of acknowledged puts must match the revisions.
      if (members === etcd) assert((await etcd.applied()) > operations, 'etcd stores the puts');
    }
    for (const [step, rate] of offeredRates.entries()) {
      const left = sides.filter(({ timesBehind }) => timesBehind < timesBehindMax);
      for (const one of inTurn(left, step)) {
        // The queues of the last turn drain, for longer after an overload.
        await sleep(durationMs * (sides.some(({ timesBehind }) => timesBehind === 1) ? 0.4 : 0.1));
        const windowMs = durationMs * Math.max(1, sampledRate / rate);
        const { sample, amounts } = await one.offer(rate, durationMs / 10, windowMs);
        one.timesBehind = sample.perSecond < keptUpShare * rate ? one.timesBehind + 1 : 0;
        options.progress(`cluster: ${one.name} does ${figure(sample.perSecond)} of ${rate} puts/s`);
        const samples = new Map([[one.name, [sample]]]);
        const parameters = { rate, bytes: valueBytes };
        const rows = rowsOf({ workload: 'rates', parameters, samples, durability: majority });
        result.rows.push(...rows.map((row) => ({ ...row, amounts })));
      }
    }
  } finally {
    await Promise.all(sides.map(({ child }) => child.kill()));
    await Promise.all([nodes.close(), etcd?.close()]);
  }
}
