/** Gets, puts, deletes and compare-and-sets of a few keys. Their history must be linearizable. */
import { inParallel, must, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { machineMs } from '../../../runtime/io/index.ts';
import {
  type ClientEvent,
  ClientRecorder,
  checkLinearizability,
  type KeyValueInput,
  type KeyValueOutput,
  mergedOperationsOf,
} from '../../checker/index.ts';
import { firstShards } from './first-shards.ts';
import { type everyWrite, plainCalls, type RegisterCall } from './register-calls.ts';
import { type AimedCalls, timed, type Workload, type WorkloadWorker } from './workload.ts';

type RegisterEvent = ClientEvent<KeyValueInput, KeyValueOutput>;

const registerCount = 6;
/** Writes of unknown outcome stay open and slow the search, so keys are replaced periodically. */
const generationsOfKey = 10;
/** After an unknown outcome, a worker continues under a new process number. */
const processesOfWorker = 1_000_000;
const processesOfLoop = 10_000;
const loopPauseMs = 50;
const mix = ['get', 'get', 'get', 'get', 'get', 'del', 'cas', 'put', 'put', 'put'] as const;

export const registers: Workload<RegisterEvent> = {
  workers: 1,
  pauseMsMax: 30,
  needs: [
    {
      what: 'gets',
      needed: 50,
      counts: (one) => one.type === 'ok' && typeof one.output !== 'boolean',
    },
    {
      what: 'puts, deletes and compare-and-sets',
      needed: 40,
      counts: (one) => one.type === 'ok' && one.output === true,
    },
  ],
  open(worker) {
    const call = callerOf(worker, worker.number * processesOfWorker);
    const seen = new Map<string, string | null>();
    let count = 0;
    return async () => {
      const key = keyOf(worker, worker.random.below(registerCount));
      const calls = plainCalls(worker, key, `${worker.number}.${count++}`, seen.get(key) ?? null);
      const output = await call(calls[mix[worker.random.below(mix.length)] ?? 'get']);
      if (output !== undefined && typeof output !== 'boolean') seen.set(key, output);
    };
  },
  async judge(events) {
    const histories = [...Map.groupBy(events, ({ process }) => process).values()];
    const verdict = checkLinearizability(mergedOperationsOf(histories));
    if (verdict.kind === 'unknown') throw new ThemisError('THEMIS_TASK_FAILED', verdict.text);
    return verdict.kind === 'linearizable' ? [] : [verdict.text];
  },
};

/** Repeats each of the calls in a loop of its own, over the registers. Ready when all are called. */
export function keepCalling(callsOf: typeof everyWrite): AimedCalls<unknown> {
  return async (worker, aim) => {
    const loops = callsOf(worker, '', '').map(async (_, at) => {
      const call = callerOf(worker, worker.number * processesOfWorker + at * processesOfLoop);
      for (let count = 0; !aim.isOver(); count++) {
        const [key, startMs] = [keyOf(worker, (at + count) % registerCount), machineMs()];
        await call(
          must(callsOf(worker, key, `${worker.number}.${at}.${count}`)[at], 'it has a loop'),
        );
        await worker.sleep(loopPauseMs + Math.min(1_000, Math.floor(machineMs() - startMs)));
      }
    });
    aim.ready();
    await Promise.all(loops);
  };
}

/**
 * Reads until the client has chosen its witnesses anew in every shard. They qualify only if they
 * answer before the leader, so the links between the nodes must be late.
 */
export const chooseWitnesses: AimedCalls<unknown> = async (worker, aim) => {
  const reads = 1.25 * firstShards.length * limits.witnessRaceReadsMax;
  await timed(worker, () => {
    return inParallel(reads, 256, async (at) => void (await worker.keys.get(`witness/${at}`)));
  });
  aim.ready();
};

/** Gets each register once. Ready when all gets are sent, so no other read precedes them. */
export const getRegisters: AimedCalls<unknown> = async (worker, aim) => {
  const gets = Array.from({ length: registerCount }, (_, at) => {
    const call = callerOf(worker, worker.number * processesOfWorker + at * processesOfLoop);
    return call(plainCalls(worker, keyOf(worker, at), '', null).get);
  });
  aim.ready();
  await Promise.all(gets);
};

/** Puts half of the registers and deletes the others, at once. Ready when each is written. */
export const writeRegisters: AimedCalls<unknown> = async (worker, aim) => {
  const writes = Array.from({ length: registerCount }, async (_, at) => {
    const call = callerOf(worker, worker.number * processesOfWorker + at * processesOfLoop);
    for (let count = 0; !aim.isOver(); count++) {
      const { put, del } = plainCalls(worker, keyOf(worker, at), `${worker.number}.${count}`, null);
      if (await call(at % 2 === 0 ? put : del)) return;
    }
  });
  await Promise.all(writes);
  aim.ready();
};

/** Returns a function that makes and records a call. It resolves with undefined for a failure. */
function callerOf(worker: WorkloadWorker<RegisterEvent>, firstProcess: number) {
  const recorder = new ClientRecorder(() => machineMs() * 1e6, worker.record);
  let process = firstProcess;
  return async ([input, perform]: RegisterCall): Promise<KeyValueOutput | undefined> => {
    const id = recorder.invoke(process, input);
    const call = await timed(worker, perform);
    if (call.kind === 'done') {
      recorder.ok(id, call.value);
    } else if (call.kind === 'refused' || input.f === 'get') {
      recorder.failed(id);
    } else {
      recorder.unknown(id);
      process++;
    }
    return call.kind === 'done' ? call.value : undefined;
  };
}

function keyOf({ generation }: WorkloadWorker<RegisterEvent>, register: number): string {
  return `register/${Math.floor(generation() / generationsOfKey)}/${register}`;
}
