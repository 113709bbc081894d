/** The keys of a run behind a recorder, so that the history has every write of every workload. */
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import type { Themis, Transaction, TransactionOptions } from '../../../api/database/index.ts';
import type { Lifetime } from '../../../store/writes/index.ts';
import type { KeyChange } from '../../checker/index.ts';
import { type KeyRecorder, keyChange, shortened } from './key-recorder.ts';
import type { WorkloadCommit, WorkloadKeys, WorkloadWrite } from './reads.ts';

type RecordingCall = <T>(changes: readonly KeyChange[], call: () => Promise<T>) => Promise<T>;

interface PlainWriter {
  put(key: string, value: string, options?: Lifetime): Promise<void>;
  del(key: string, options?: object): Promise<void>;
  batch(writes: WorkloadWrite[], options?: object): Promise<void>;
}

export function recordedKeys(keys: WorkloadKeys, history: KeyRecorder): WorkloadKeys {
  const write: RecordingCall = (changes, call) => history.write(changes, call);
  return withMethods(keys, {
    ...plainWrites(keys, write),
    putVersioned: (key: string, value: string, options?: Lifetime) =>
      write([keyChange(key, value, options)], () => keys.putVersioned(key, value, options)),
    async putStream(key: string, source: Readable, options?: Lifetime) {
      const value = await text(source);
      const put = () => keys.putStream(key, Readable.from([value]), options);
      return write([keyChange(key, value, options)], put);
    },
    update: (key: string, change: (old?: string) => string | undefined, options?: object) =>
      history.inRuns((beginRun) => {
        const recorded = (old: string | undefined) => {
          const record = beginRun();
          const value = change(old);
          const kind = old === undefined ? 'never' : 'kept';
          if (value !== undefined) record([[key, shortened(value), { kind }]]);
          return value;
        };
        return keys.update(key, recorded, options);
      }),
    transaction: (run: (tx: Transaction) => unknown, options?: TransactionOptions) =>
      history.inRuns((beginRun) =>
        keys.transaction(async (tx) => {
          const record = beginRun();
          const all: KeyChange[] = [];
          const collect: RecordingCall = (changes, call) => {
            all.push(...changes);
            return call();
          };
          const result = await run(withMethods(tx, plainWrites(tx, collect)));
          record(all);
          return result;
        }, options),
      ),
  });
}

/** Commits keys of the sublevel `name`. */
export function recordedCommit(db: Themis, name: string, history: KeyRecorder): WorkloadCommit {
  const sublevel = db.sublevel(name);
  return (operations) => {
    const puts = operations.filter((one) => one.type === 'put');
    const changes = puts.map(({ key, value }) => keyChange(key, value));
    return history.write(changes, () => db.commit(operations.map((one) => ({ ...one, sublevel }))));
  };
}

/** Passes on exactly the caller's arguments: a call without options takes a faster path. */
function plainWrites(target: PlainWriter, write: RecordingCall): PlainWriter {
  const changeOf = (one: WorkloadWrite) =>
    one.type === 'put' ? keyChange(one.key, one.value, one) : keyChange(one.key);
  return {
    put: (...given) => write([keyChange(...given)], () => target.put(...given)),
    del: (...given) => write([keyChange(given[0])], () => target.del(...given)),
    batch: (...given) => write(given[0].map(changeOf), () => target.batch(...given)),
  };
}

/** The other methods stay those of the target, which has private fields. */
export function withMethods<T extends object>(target: T, methods: object): T {
  return new Proxy(target, {
    get(_, name) {
      const member = Reflect.get(Object.hasOwn(methods, name) ? methods : target, name);
      return typeof member === 'function' ? member.bind(target) : member;
    },
  });
}
