/** Targets of a cluster, as ratios within the rounds. */
import { median, medianRatio, type Sample, type Verdict } from '../harness/index.js';
import type { AccountWorkload } from './accounts-run.js';

export const contestants = ['themis', 'themis client', 'etcd'] as const;

type Samples = ReadonlyMap<string, readonly Sample[]>;

/** Times the rate of etcd, through our client. */
const timesEtcd = { put: 3, get: 4 } as const;
/** With several calls in flight; one at a time must be as fast as etcd. */
const accountsTimesEtcd = 3;
const transfersPerPut = 0.25;
/** Of one node: puts a second, or this part of a store in the client's process. */
const oneNodePerSecond = 100_000;
const oneNodePart = 0.5;
const firstWriteUs = 2_000_000;
const pacedPutUs = 10_000;
const handshakeUs = 50_000;

export function judgeCalls(call: 'put' | 'get', inFlight: number, samples: Samples): Verdict[] {
  const ratio = medianRatio(ratesOf(samples, 'themis client'), ratesOf(samples, 'etcd'));
  if (ratio === null) return [];
  const check = `themis client: ${call}s, ${inFlight} in flight, against etcd`;
  return [verdict(check, ratio >= timesEtcd[call], `${ratio.toFixed(2)}x of ${timesEtcd[call]}x`)];
}

export function judgeAccounts(
  workload: AccountWorkload,
  inFlight: number,
  samples: Samples,
): Verdict[] {
  const what = { transfer: 'transfers', scan: 'scans', mixed: 'puts beside scans' }[workload];
  const targets = [
    ['etcd', 'etcd', inFlight === 1 ? 1 : accountsTimesEtcd],
    ['themis puts', 'our puts', transfersPerPut],
  ] as const;
  return targets.flatMap(([name, peer, wanted]) => {
    const ratio = medianRatio(ratesOf(samples, 'themis client'), ratesOf(samples, name));
    if (ratio === null) return [];
    const check = `${what}, ${inFlight} in flight, against ${peer}`;
    return [verdict(check, ratio >= wanted, `${ratio.toFixed(2)}x of ${wanted}x`)];
  });
}

export function judgeOneNode(samples: Samples): Verdict[] {
  const ratio = medianRatio(ratesOf(samples, 'one node'), ratesOf(samples, 'embedded'));
  if (ratio === null) return [];
  const isFast = ratesOf(samples, 'one node').some((rate) => rate >= oneNodePerSecond);
  const measured = `${ratio.toFixed(2)}x of ${oneNodePart}x`;
  return [verdict('one node: puts against embedded', isFast || ratio >= oneNodePart, measured)];
}

export function judgeKills(samples: Samples): Verdict[] {
  return (samples.get('themis client') ?? []).map(({ p99Us }) => {
    const check = 'a killed leader: p99 until the first write';
    return verdict(check, p99Us < firstWriteUs, `${(p99Us / 1e6).toFixed(2)} s of 2 s`);
  });
}

export function judgeSecure(samples: Samples): Verdict[] {
  const limits = { 'themis client': pacedPutUs, handshakes: handshakeUs };
  return Object.entries(limits).flatMap(([name, limitUs]) => {
    const p99Us = median((samples.get(name) ?? []).map((sample) => sample.p99Us));
    const check = `${name}: p99 with mutual TLS`;
    const measured = `${(p99Us / 1000).toFixed(1)} ms of ${limitUs / 1000} ms`;
    return [verdict(check, p99Us <= limitUs, measured)];
  });
}

/** Unary calls that arrive at a fixed rate. */
export function judgePaced(samples: Samples): Verdict[] {
  const tails = (name: string) => (samples.get(name) ?? []).map(({ p99Us }) => p99Us);
  const ratio = medianRatio(tails('themis'), tails('etcd'));
  if (ratio === null) return [];
  return [verdict('p99 at a fixed rate, against etcd', ratio <= 1, `${ratio.toFixed(2)}x of 1x`)];
}

function ratesOf(samples: Samples, name: string): number[] {
  return (samples.get(name) ?? []).map(({ perSecond }) => perSecond);
}

function verdict(check: string, isReached: boolean, measured: string): Verdict {
  return { grade: isReached ? 'PASS' : 'WARN', check, measured, advice: '' };
}
