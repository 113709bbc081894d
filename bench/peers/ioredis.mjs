/** Valkey through ioredis: a `LoneCalls` (cluster/accounts.ts). It has no ordered scan of keys. */
import { createRequire } from 'node:module';
import { Redis } from 'ioredis';

export const { version } = createRequire(import.meta.url)('ioredis/package.json');

/**
 * A replica that is asked before its sync reports that sync up to a second later. A new WAITAOF
 * asks it again.
 */
const askAgainMs = 1;

export async function connect(primary) {
  const client = new Redis(`redis://${primary}`, { retryStrategy: null });
  /** Waits for the syncs of the primary and a replica. A pipelined WAITAOF would ask too early. */
  const durable = async (write) => {
    const reply = await write;
    while ((await client.call('WAITAOF', 1, 1, askAgainMs)).includes(0));
    return reply;
  };
  return {
    load: (keys, value) => durable(client.mset(keys.flatMap((key) => [key, value]))),
    get: (key) => client.get(key),
    put: (key, value) => durable(client.set(key, value)),
    putIfAbsent: async (key, value) => {
      if ((await durable(client.set(key, value, 'NX'))) === null)
        throw new RangeError(`${key} exists`);
    },
    increment: (key) => durable(client.incr(key)),
    transfer: (from, to) => durable(client.multi().decr(from).incr(to).exec()),
    close: async () => client.disconnect(),
  };
}
