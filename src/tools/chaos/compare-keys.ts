/** The check `keys`: every key of the run against the history, with its expiry and its absence. */
import {
  findWrongKeys,
  type KeyEvent,
  type KeySighting,
  type KeysRead,
  writtenKeys,
} from '../checker/index.ts';
import { type ChaosCheck, checkOf } from './report/run-report.ts';
import { shortened, timedRead } from './workloads/key-recorder.ts';
import type { WorkloadKeys } from './workloads/reads.ts';
import { sagaPrefix } from './workloads/sagas.ts';
import type { WorkloadEnding } from './workloads/workload.ts';

const keysAtOnce = 128;

/** Reads each key twice, because a scan and a get take different paths through the state. */
export async function compareKeysWithHistory(ending: WorkloadEnding): Promise<ChaosCheck> {
  const { keys, nodesClock } = ending;
  const events = ending.records<KeyEvent>('keys');
  const scan = await timedRead('the last scan', () => scanAll(keys, writtenKeys(events)));
  const reads = [scan];
  for (let at = 0; at < scan.found.length; at += keysAtOnce) {
    const some = scan.found.slice(at, at + keysAtOnce);
    reads.push(...(await Promise.all(some.map(([key]) => readEntry(keys, key)))));
  }
  const compared = { what: 'compared keys', found: scan.found.length, needed: 1, tries: null };
  return checkOf('keys', findWrongKeys([...events, ...reads], nodesClock), [compared]);
}

/** Sagas write through their own transactions, and their check judges those keys. */
async function scanAll(keys: WorkloadKeys, written: readonly string[]): Promise<KeySighting[]> {
  const found = new Map<string, string | null>(written.map((key) => [key, null]));
  for await (const [key, value] of keys.iterator({})) {
    if (!key.startsWith(sagaPrefix)) found.set(key, shortened(value));
  }
  return [...found];
}

function readEntry(keys: WorkloadKeys, key: string): Promise<KeysRead> {
  return timedRead('the last get', async () => {
    const entry = await keys.getEntry(key);
    return [[key, shortened(entry?.value), entry?.expiresMs ?? null]];
  });
}
