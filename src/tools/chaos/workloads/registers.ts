/** Gets, puts, deletes and compare-and-sets of a few keys. Their history must be linearizable. */
import { groupBy, ThemisError } from '../../../runtime/base/index.js';
import { machineMs } from '../../../runtime/io/index.js';
import {
  checkLinearizability,
  type HistoryEvent,
  HistoryRecorder,
  type KeyValueInput,
  type KeyValueOutput,
  keyValueModel,
  mergedOperationsOf,
} from '../../checker/index.js';
import { type AimedCalls, timed, type Workload, type WorkloadLane } from './workload.js';

type RegisterEvent = HistoryEvent<KeyValueInput, KeyValueOutput>;
type RegisterInput = Exclude<KeyValueInput, { f: 'append' }>;

const registerCount = 6;
/** Writes of unknown outcome stay open and slow the search, so keys are replaced periodically. */
const generationsOfKey = 10;
/** After an unknown outcome, a lane continues under a new process number. */
const processesOfLane = 1_000_000;
const processesOfRegister = Math.floor(processesOfLane / registerCount);

export const registers: Workload<RegisterEvent> = {
  lanes: 1,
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
  open(lane) {
    const call = callerOf(lane, lane.number * processesOfLane);
    const seen = new Map<string, string | null>();
    let count = 0;
    return async () => {
      const input = nextInput(lane, `${lane.number}.${count++}`, seen);
      const output = await call(input);
      if (output !== undefined && typeof output !== 'boolean') seen.set(input.key, output);
    };
  },
  async judge(events) {
    const histories = [...groupBy(events, ({ process }) => process).values()];
    const verdict = checkLinearizability(keyValueModel, mergedOperationsOf(histories));
    if (verdict.kind === 'unknown') throw new ThemisError('THEMIS_TASK_FAILED', verdict.text);
    return verdict.kind === 'linearizable' ? [] : [verdict.text];
  },
};

/** Gets all registers at once. Ready when the gets are called. */
export const readRegisters: AimedCalls<RegisterEvent> = async (lane, aim) => {
  const gets = Array.from({ length: registerCount }, (_, at) => {
    return callerOf(lane, lane.number * processesOfLane + at)({ f: 'get', key: keyOf(lane, at) });
  });
  aim.ready();
  await Promise.all(gets);
};

/** Puts all registers at once. Ready when each has a new value. */
export const writeRegisters: AimedCalls<RegisterEvent> = async (lane, aim) => {
  const puts = Array.from({ length: registerCount }, async (_, at) => {
    const call = callerOf(lane, lane.number * processesOfLane + at * processesOfRegister);
    for (let count = 0; !aim.isOver(); count++) {
      if (await call({ f: 'put', key: keyOf(lane, at), value: `${lane.number}.${count}` })) return;
    }
  });
  await Promise.all(puts);
  aim.ready();
};

/** Returns a function that makes and records a call. It resolves with undefined for a failure. */
function callerOf(lane: WorkloadLane<RegisterEvent>, firstProcess: number) {
  const recorder = new HistoryRecorder(() => machineMs() * 1e6, lane.record);
  let process = firstProcess;
  return async (input: RegisterInput): Promise<KeyValueOutput | undefined> => {
    const id = recorder.invoke(process, input);
    const call = await timed(lane, () => perform(lane, input));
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

function keyOf({ generation }: WorkloadLane<RegisterEvent>, register: number): string {
  return `register/${Math.floor(generation() / generationsOfKey)}/${register}`;
}

function nextInput(
  lane: WorkloadLane<RegisterEvent>,
  value: string,
  seen: ReadonlyMap<string, string | null>,
): RegisterInput {
  const { random } = lane;
  const key = keyOf(lane, random.below(registerCount));
  const choice = random.below(10);
  if (choice < 5) return { f: 'get', key };
  if (choice < 6) return { f: 'delete', key };
  if (choice < 7) return { f: 'cas', key, from: seen.get(key) ?? null, to: value };
  return { f: 'put', key, value };
}

async function perform(
  { keys, protocol }: WorkloadLane<RegisterEvent>,
  input: RegisterInput,
): Promise<KeyValueOutput> {
  const { key } = input;
  if (input.f === 'get') return (await keys.get(key)) ?? null;
  if (input.f !== 'cas') {
    await (input.f === 'put' ? keys.put(key, input.value) : keys.del(key));
    return true;
  }
  return keys.transaction(
    async (tx) => {
      const isFound = ((await tx.get(key)) ?? null) === input.from;
      if (isFound) await tx.put(key, input.to ?? '');
      return isFound;
    },
    { protocol },
  );
}
