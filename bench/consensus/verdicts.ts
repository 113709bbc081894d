/** Targets of replicas, as ratios of measurements from the same rounds. */
import { figure, median, medianRatio, type Sample, type Verdict } from '../harness/index.ts';
import type { IdleResult } from './idle.ts';
import type { Setting } from './setting.ts';
import type { Steps } from './steps.ts';

type Samples = ReadonlyMap<string, readonly Sample[]>;

/** Three replicas against one voter; a stopped or slow follower against three healthy replicas. */
export function judgePuts(writers: number, samples: Samples): Verdict[] {
  const ratio = (of: Setting, over: Setting, pick: (sample: Sample) => number): number => {
    const picked = (setting: Setting) => (samples.get(setting) ?? []).map(pick);
    return medianRatio(picked(of), picked(over)) ?? Number.NaN;
  };
  const verdicts: Verdict[] = [];
  const rate = ratio('three replicas', 'one voter', ({ perSecond }) => perSecond);
  const p50 = ratio('three replicas', 'one voter', ({ p50Us }) => p50Us);
  const against = `against one voter, ${writers} in flight`;
  if (writers === 1) verdicts.push(atMost(`three replicas: p50 ${against}`, p50, 2.5));
  if (writers === 256) verdicts.push(atLeast(`three replicas: rate ${against}`, rate, 0.3));
  for (const setting of ['one dead', 'one slow'] as const) {
    const p99 = ratio(setting, 'three replicas', (sample) => sample.p99Us);
    verdicts.push(atMost(`${setting}: p99 against all well, ${writers} in flight`, p99, 1.2));
  }
  return verdicts;
}

/** CPU and latency of synced puts against those that are not synced. */
export function judgeDurability(samples: Samples, steps: readonly Steps[]): Verdict[] {
  const [synced = [], buffered = []] = [samples.get('sync'), samples.get('buffered')];
  const of = (all: readonly Sample[], pick: (sample: Sample) => number) => all.map(pick);
  const cpu = medianRatio(
    of(synced, ({ cpuUsPerOperation }) => cpuUsPerOperation),
    of(buffered, ({ cpuUsPerOperation }) => cpuUsPerOperation),
  );
  const more = median(synced.map(({ p50Us }, i) => p50Us - (buffered[i]?.p50Us ?? Number.NaN)));
  const syncUs = median(steps.map((step) => step.syncUs));
  const wakeUpUs = median(steps.map((step) => step.wakeUpUs));
  const allowed = syncUs + 2 * wakeUpUs;
  const check = 'syncing: p50 higher by one sync and two wake-ups at most';
  const measured =
    `${figure(more)} us; a sync takes ${figure(syncUs)} us, ` + `a wake-up ${figure(wakeUpUs)} us`;
  return [
    atMost('syncing: CPU against the same without', cpu ?? Number.NaN, 1.2),
    { grade: more <= allowed ? 'PASS' : 'WARN', check, measured, advice: '' },
  ];
}

/** CPU that two idle processes may differ by: a hundredth of a core. */
const noiseMsPerSecond = 10;

/** Idle groups cost memory and nothing else. */
export function judgeIdle(
  groups: number,
  of: (groups: number, pick: (result: IdleResult) => number) => number,
): Verdict {
  const cpu = (count: number): number => of(count, ({ cpuMsPerSecond }) => cpuMsPerSecond);
  const bytes = of(groups, ({ heapBytes }) => heapBytes) - of(1, ({ heapBytes }) => heapBytes);
  const elected = of(groups, ({ electedMs }) => electedMs);
  const measured =
    `${figure(cpu(groups))} ms of CPU a second, ${figure(cpu(1))} with one group; ` +
    `${figure(bytes / groups / 3 / 1024)} KiB a replica; all led after ${figure(elected)} ms`;
  const isIdle = cpu(groups) - cpu(1) <= noiseMsPerSecond;
  const check = `${groups} idle groups on three nodes cost memory only`;
  return { grade: isIdle ? 'PASS' : 'WARN', check, measured, advice: '' };
}

function atMost(check: string, value: number, limit: number): Verdict {
  const measured = `${value.toFixed(2)}x, at most ${limit}x wanted`;
  return { grade: value <= limit ? 'PASS' : 'WARN', check, measured, advice: '' };
}

function atLeast(check: string, value: number, limit: number): Verdict {
  const measured = `${value.toFixed(2)}x, at least ${limit}x wanted`;
  return { grade: value >= limit ? 'PASS' : 'WARN', check, measured, advice: '' };
}
