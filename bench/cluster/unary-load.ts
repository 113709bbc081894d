/** Unary calls from h2load: the same bytes for Themis and etcd, whose messages agree so far. */
import { setTimeout as delay } from 'node:timers/promises';
import { ThemisError } from '../../src/runtime/base/index.ts';
import {
  loadUnary as loadCalls,
  processorMs,
  type Sample,
  sampleOfTimes,
  type UnaryLoad,
} from '../harness/index.ts';
import { type Members, pidsOf } from './processes.ts';

export interface UnaryRun extends Omit<UnaryLoad, 'url' | 'calls'> {
  readonly members: Members;
  readonly path: string;
  readonly warmupMs: number;
  readonly durationMs: number;
}

const applyMsMax = 10_000;

/** Throws THEMIS_TASK_FAILED when calls fail, or did nothing. */
export async function loadUnary(run: UnaryRun): Promise<Sample> {
  const { inFlight, warmupMs, durationMs, perSecond: rate } = run;
  // Counts, not times: however busy the machine is, calls are made, and all of them are answered.
  let calls = 2 * inFlight;
  for (const windowMs of [warmupMs, durationMs]) {
    const { perSecond } = await measure(run, calls);
    calls = Math.max(2 * inFlight, Math.ceil(((rate ?? perSecond) * windowMs) / 1000));
  }
  return measure(run, calls);
}

async function measure(run: UnaryRun, calls: number): Promise<Sample> {
  const { members, call, valueBytes } = run;
  const [leader, applied] = [await members.leader(), await members.applied()];
  const pids = pidsOf(members.processes);
  const cpuMs = processorMs(pids);
  const loaded = await loadCalls({ ...run, url: `http://${leader}${run.path}`, calls });
  const usedMs = processorMs(pids) - cpuMs;
  const operations = loaded.calls.length;
  // Failed calls have the HTTP status 200, too; gRPC reports failures in the trailers.
  const done =
    call === 'put' ? await appliedSince(members, applied, calls) : loaded.bytes / valueBytes;
  if (operations < calls || done < calls) {
    const effect = Math.floor(Math.min(operations, done));
    const message = `Of ${calls} calls of ${run.path} only ${effect} had effect.`;
    throw new ThemisError('THEMIS_TASK_FAILED', message);
  }
  const times = loaded.calls.map(({ durationUs }) => durationUs);
  let [first, last] = [Number.POSITIVE_INFINITY, 0];
  for (const { startUs, durationUs } of loaded.calls) {
    first = Math.min(first, startUs);
    last = Math.max(last, startUs + durationUs);
  }
  const cpuUsPerOperation = (usedMs * 1000) / operations;
  return sampleOfTimes(times, { elapsedMs: (last - first) / 1000, cpuUsPerOperation });
}

/** Writes that are in the state, which may follow the answers a little later. */
async function appliedSince(members: Members, before: number, calls: number): Promise<number> {
  const end = performance.now() + applyMsMax;
  for (;;) {
    const applied = (await members.applied()) - before;
    if (applied >= calls || performance.now() > end) return applied;
    await delay(10);
  }
}
