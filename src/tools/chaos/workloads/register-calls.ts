/** Each kind of read and write of the public API, as an operation on one register. */
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { codeOf } from '../../../runtime/base/index.ts';
import { type KeyValueInput, type KeyValueOutput, rangeOf } from '../../checker/index.ts';
import { storeReads } from './reads.ts';
import type { WorkloadWorker } from './workload.ts';

type CallingWorker = Pick<WorkloadWorker<never>, 'keys' | 'commit' | 'protocol' | 'random'>;
export type RegisterCall = readonly [input: KeyValueInput, perform: () => Promise<KeyValueOutput>];

/** A get, a put, a delete and a compare-and-set. */
export function plainCalls(worker: CallingWorker, key: string, value: string, from: string | null) {
  const { keys, protocol } = worker;
  const swap = () =>
    keys.transaction(
      async (tx) => {
        const isFound = ((await tx.get(key)) ?? null) === from;
        if (isFound) await tx.put(key, value);
        return isFound;
      },
      { protocol },
    );
  return {
    get: [{ f: 'get', key }, async () => (await keys.get(key)) ?? null],
    put: [{ f: 'put', key, value }, () => keys.put(key, value).then(() => true)],
    del: [{ f: 'delete', key }, () => keys.del(key).then(() => true)],
    cas: [{ f: 'cas', key, from, to: value }, swap],
  } satisfies Record<string, RegisterCall>;
}

export function everyRead(worker: CallingWorker, key: string): RegisterCall[] {
  const { keys, protocol, random } = worker;
  // Absent keys beside the register make a read span several shards.
  const wanted = { keys: [key, `${key}a`, `${key}b`, `${key}c`], range: rangeOf(key) };
  const reads = [
    () => keys.get(key),
    async () => (await keys.getEntry(key))?.value,
    () => text(keys.getStream(key)).catch(onCode('THEMIS_KEY_NOT_FOUND', null)),
    () => keys.transaction((tx) => tx.get(key), { protocol }),
    ...Object.values(storeReads).map((read) => async () => {
      return (await read(keys, wanted, { random, pause: async () => undefined })).get(key);
    }),
  ];
  const tests = [() => keys.has(key), () => keys.stat(key), () => keys.count(wanted.range)];
  // A test for absence equals a compare-and-set from absent to absent.
  const absence = { f: 'cas', key, from: null, to: null } as const;
  return [
    ...reads.map((read): RegisterCall => [{ f: 'get', key }, async () => (await read()) ?? null]),
    ...tests.map((test): RegisterCall => [absence, async () => !(await test())]),
  ];
}

/** Without `clear`, which is not atomic. */
export function everyWrite(worker: CallingWorker, key: string, value: string): RegisterCall[] {
  const { keys, commit } = worker;
  const { put, del, cas } = plainCalls(worker, key, value, null);
  const puts = [
    () => keys.batch([key, `beside/${value}`].map((one) => ({ type: 'put', key: one, value }))),
    () => keys.putVersioned(key, value),
    () => keys.putStream(key, Readable.from([value])),
    () => keys.update(key, () => value),
  ].map((write): RegisterCall => [put[0], () => write().then(() => true)]);
  const onConflict = onCode('THEMIS_VERSION_CONFLICT', false);
  const ifAbsent = () => keys.put(key, value, { ifAbsent: true }).then(() => true, onConflict);
  const committed = () =>
    commit([{ type: 'put', key, value, ifAbsent: true }]).then(
      () => true,
      onCode('THEMIS_COMMIT_REFUSED', false),
    );
  return [put, del, cas, [cas[0], ifAbsent], [cas[0], committed], ...puts];
}

function onCode<T>(code: string, result: T): (error: unknown) => T | Promise<never> {
  return (error) => (codeOf(error) === code ? result : Promise.reject(error));
}
