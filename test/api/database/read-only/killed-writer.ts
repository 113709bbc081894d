/**
 * A process that writes to a folder, and is killed with the last answer. Arguments: the folder, and
 * the number of replicas, if any.
 */
import { open } from '../../../../src/index.ts';

const [, , folder = '', replicas] = process.argv;
const db = await open<string, Buffer>(folder, {
  valueEncoding: 'buffer',
  // Every node gets a fragment; by default any two of three would.
  ...(replicas === undefined ? {} : { replicas: Number(replicas), redundancy: '2+1' }),
});
await Promise.all(Array.from({ length: 100 }, (_, i) => db.put(`key ${i}`, Buffer.from(`${i}`))));
// Replaced once, so that the devices hold what nothing names any more.
for (const byte of [1, 2]) await db.put('large', Buffer.alloc(1_200_000, byte));
await db.del('key 7');
process.kill(process.pid, 'SIGKILL');
