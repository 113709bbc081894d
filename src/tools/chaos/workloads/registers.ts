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
import { timed, type Workload, type WorkloadLane } from './workload.js';

type RegisterEvent = HistoryEvent<KeyValueInput, KeyValueOutput>;
type RegisterInput = Exclude<KeyValueInput, { f: 'append' }>;

const registerCount = 6;
/** Writes of unknown outcome stay open and slow the search, so keys are replaced periodically. */
const generationsOfKey = 10;
/** After an unknown outcome, a lane continues under a new process number. */
const processesOfLane = 1_000_000;

export const registers: Workload<RegisterEvent> = {
  lanes: 1,
  pauseMsMax: 30,
  open(lane) {
    const recorder = new HistoryRecorder(() => machineMs() * 1e6, lane.record);
    const seen = new Map<string, string | null>();
    let process = lane.number * processesOfLane;
    let count = 0;
    return async () => {
      const input = nextInput(lane, `${lane.number}.${count++}`, seen);
      const id = recorder.invoke(process, input);
      const call = await timed(lane, () => perform(lane, input));
      if (call.kind === 'done') {
        recorder.ok(id, call.value);
        if (typeof call.value !== 'boolean') seen.set(input.key, call.value);
      } else if (call.kind === 'refused' || input.f === 'get') {
        recorder.failed(id);
      } else {
        recorder.unknown(id);
        process++;
      }
    };
  },
  async judge(events) {
    const histories = [...groupBy(events, ({ process }) => process).values()];
    const verdict = checkLinearizability(keyValueModel, mergedOperationsOf(histories));
    if (verdict.kind === 'unknown') throw new ThemisError('THEMIS_TASK_FAILED', verdict.text);
    return verdict.kind === 'linearizable' ? [] : [verdict.text];
  },
};

function nextInput(
  { random, generation }: WorkloadLane<RegisterEvent>,
  value: string,
  seen: ReadonlyMap<string, string | null>,
): RegisterInput {
  const key = `register/${Math.floor(generation() / generationsOfKey)}/${random.below(registerCount)}`;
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
