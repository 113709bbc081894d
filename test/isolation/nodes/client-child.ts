/** A client process of a fault run: makes calls or watches until its standard input ends. */
import { openSync, writeSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { ApiClient } from '../../../src/chaos/workloads/api-client.js';
import { allLists } from '../../../src/checker/isolation/stored-lists.js';
import { connect, type Themis } from '../../../src/index.js';
import { seededRandom } from '../../../src/io/index.js';
import {
  type ClientJob,
  type ClientTask,
  generationSince,
  machineMs,
  type WatchedCommit,
} from './client-job.js';

const thinkMsMax = 30;
const pauseMsMax = 20;

const { endpoints, file, task } = JSON.parse(process.argv[2] ?? '') as ClientJob;
const descriptor = openSync(file, 'a');
const record = (line: object): void => void writeSync(descriptor, `${JSON.stringify(line)}\n`);
const ended = new AbortController();
process.stdin.on('end', () => ended.abort()).resume();

const db = await connect<string, string>(endpoints, { insecure: true });
await (task.kind === 'calls' ? call(db, task) : watch(db, task.since));
await db.close();

async function call(db: Themis, task: Extract<ClientTask, { kind: 'calls' }>): Promise<void> {
  const { protocol, seed, seats, startMs } = task;
  process.stdout.write('ready\n');
  const sit = async (seat: number, at: number): Promise<void> => {
    const number = task.number + at;
    const random = seededRandom(seed).stream(`client ${number}`);
    const client = new ApiClient({
      ...{ db, number, seat, protocol, random, record },
      now: machineMs,
      generation: () => generationSince(startMs),
      pause: async () => (random.chance(0.2) ? delay(random.below(pauseMsMax)) : undefined),
    });
    while (!ended.signal.aborted) {
      await client.step();
      await delay(random.below(thinkMsMax));
    }
  };
  await Promise.all(seats.map(sit));
}

async function watch(db: Themis, since: string | null): Promise<void> {
  const start = since ?? db.snapshot();
  const snapshot = typeof start === 'string' ? null : start;
  if (snapshot !== null) await db.keys({ ...allLists, snapshot }).all();
  const commits = db.watch({ ...allLists, since: start });
  await snapshot?.close();
  process.stdout.write('ready\n');
  ended.signal.addEventListener('abort', () => void commits.close());
  if (ended.signal.aborted) return;
  for await (const { position, changes } of commits) {
    const own = changes.map(
      (one) => [one.key, one.type === 'put' ? `${one.value}` : null] as const,
    );
    record({ position, changes: own } satisfies WatchedCommit);
  }
}
