/** BullMQ on a Redis of its own, which syncs each write and is reached through a Unix socket. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { createInterface } from 'node:readline';
import { Queue, Worker } from 'bullmq';
import { Redis } from 'ioredis';

export const name = 'bullmq';
export const { version } = createRequire(import.meta.url)('./node_modules/bullmq/package.json');

export async function open(folder) {
  const path = `${folder}/socket`;
  const settings = {
    port: 0,
    unixsocket: path,
    dir: folder,
    save: '',
    appendonly: 'yes',
    appendfsync: 'always',
  };
  const words = Object.entries(settings).flatMap(([key, value]) => [`--${key}`, `${value}`]);
  const redis = spawn('redis-server', words, { stdio: ['ignore', 'pipe', 'inherit'] });
  await once(redis, 'spawn');
  const exited = once(redis, 'exit');
  for await (const line of createInterface(redis.stdout)) if (/ready to accept/i.test(line)) break;
  redis.stdout.resume();
  const connection = new Redis({ path, maxRetriesPerRequest: null });
  // Themis keeps no finished job either.
  const queue = new Queue('bench', { connection, defaultJobOptions: { removeOnComplete: true } });
  return {
    servers: [redis.pid],
    add: (data) => queue.add('job', data),
    addMany: (all) => queue.addBulk(all.map((data) => ({ name: 'job', data }))),
    work: (count, concurrency) =>
      new Promise((resolve, reject) => {
        let done = 0;
        const handle = async () => {
          if (++done === count) worker.close().then(() => resolve(done), reject);
        };
        const worker = new Worker('bench', handle, { connection, concurrency }).on('error', reject);
      }),
    async close() {
      await queue.close();
      connection.disconnect();
      redis.kill('SIGKILL');
      await exited;
    },
  };
}
