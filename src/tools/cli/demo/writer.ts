/**
 * The process that the demo kills: it writes and reports acknowledgements until then.
 *
 * On stdout, a line each: `opening`, `open`, then the worker and a full stop for every acknowledged
 * write. A worker starts its next write only when the system has that line, so at a kill each
 * worker has at most one unreported write.
 */
import { createHash } from 'node:crypto';
import { inParallel, KiB, must } from '../../../runtime/base/index.ts';
import type { CliContext } from '../common/command.ts';
import { throwIfAborted, withStore } from '../common/with-store.ts';
import { byteValues } from './ledger.ts';

export const workerCount = 32;
const slotsPerWorker = 64;

/**
 * The writes of a worker, known to parent and child alike. Workers share no keys; keys are
 * overwritten again and again; every 16th write is a delete, every 64th value a large one.
 */
export function workerWrite(
  seed: number,
  round: number,
  worker: number,
  number: number,
): { readonly key: string; readonly value: Buffer | null } {
  const text = `seed ${seed} round ${round} worker ${worker} write ${number}\n`;
  const random = createHash('sha256').update(text).digest();
  const key = `crash/${worker}/${random.readUInt32LE(0) % slotsPerWorker}`;
  if (number % 16 === 15) return { key, value: null };
  const most = number % 64 === 32 ? 256 * KiB : 4 * KiB;
  return { key, value: Buffer.alloc(text.length + (random.readUInt32LE(4) % most), text) };
}

export async function run(context: CliContext): Promise<void> {
  const { settings, terminal, signal } = context;
  const seed = must(settings.number('seed'), '--seed');
  const round = must(settings.number('round'), '--round');
  await terminal.writeThrough('opening\n');
  await withStore(context, async (store) => {
    await terminal.writeThrough('open\n');
    await inParallel(workerCount, workerCount, async (worker) => {
      for (let number = 0; ; number++) {
        throwIfAborted(signal);
        const { key, value } = workerWrite(seed, round, worker, number);
        if (value === null) await store.del(key);
        else await store.put<string, Uint8Array>(key, value, byteValues);
        await terminal.writeThrough(`${worker}.\n`);
      }
    });
  });
}
