/** etcd through its Node client, connected to the leader: see cluster/accounts.ts. */
import { createRequire } from 'node:module';
import { Etcd3 } from 'etcd3';

export const version = createRequire(import.meta.url)('etcd3/package.json').version;

/** The default of etcd's --max-txn-ops. */
const operationsMax = 128;

const putOf = (key, value) => ({
  request_put: { key: Buffer.from(key), value: Buffer.from(value) },
});

export async function connect(leader) {
  const client = new Etcd3({ hosts: leader });
  const { kv } = client;
  /** Two calls: both reads, from the leader's state since the commit checks them, and the commit. */
  const attempt = async (keys, change) => {
    const reads = keys.map((key) => ({
      request_range: { key: Buffer.from(key), serializable: true },
    }));
    const { responses } = await kv.txn({ success: reads });
    const found = responses.map((response) => response.response_range.kvs[0]);
    const values = change(found.map(({ value }) => value.toString()));
    const { succeeded } = await kv.txn({
      compare: found.map(({ key, mod_revision }) => {
        return { key, mod_revision, target: 'Mod', result: 'Equal' };
      }),
      success: keys.map((key, at) => putOf(key, values[at])),
    });
    return succeeded;
  };
  const transact = async (keys, change) => {
    while (!(await attempt(keys, change)));
  };
  return {
    load: async (keys, value) => {
      for (let at = 0; at < keys.length; at += operationsMax) {
        const part = keys.slice(at, at + operationsMax);
        await kv.txn({ success: part.map((key) => putOf(key, value)) });
      }
    },
    put: (key, value) => kv.put(putOf(key, value).request_put),
    scan: async (gte, lt) => {
      const { kvs } = await kv.range({ key: Buffer.from(gte), range_end: Buffer.from(lt) });
      return kvs.map(({ key, value }) => [key.toString(), value.toString()]);
    },
    transact,
    get: async (key) => (await kv.range({ key: Buffer.from(key) })).kvs[0]?.value.toString(),
    putIfAbsent: async (key, value) => {
      const isAbsent = {
        key: Buffer.from(key),
        create_revision: 0,
        target: 'Create',
        result: 'Equal',
      };
      const { succeeded } = await kv.txn({ compare: [isAbsent], success: [putOf(key, value)] });
      if (!succeeded) throw new RangeError(`${key} exists`);
    },
    transfer: (from, to) => transact([from, to], ([a, b]) => [`${a - 1}`, `${Number(b) + 1}`]),
    close: async () => client.close(),
  };
}
