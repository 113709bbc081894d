/**
 * The process that the demo kills: it writes and reports acknowledgements until then.
 *
 * On stdout, a line each: `opening`, `open`, then the lane and a full stop for every acknowledged
 * write. A lane starts its next write only when the system has that line, so at a kill each lane
 * has at most one unreported write.
 */
import { createHash } from 'node:crypto';
import { inLanes, KiB, must } from '../../../runtime/base/index.js';
import type { CommandContext } from '../common/command.js';
import { throwIfAborted, withStore } from '../common/with-store.js';
import { byteValues } from './ledger.js';

export const writerLanes = 32;
const slotsPerLane = 64;

/**
 * The writes of a lane, known to parent and child alike. Lanes share no keys; keys are overwritten
 * again and again; every 16th write is a delete, every 64th value a large one.
 */
export function laneWrite(
  seed: number,
  round: number,
  lane: number,
  number: number,
): { readonly key: string; readonly value: Buffer | null } {
  const text = `seed ${seed} round ${round} lane ${lane} write ${number}\n`;
  const random = createHash('sha256').update(text).digest();
  const key = `crash/${lane}/${random.readUInt32LE(0) % slotsPerLane}`;
  if (number % 16 === 15) return { key, value: null };
  const most = number % 64 === 32 ? 256 * KiB : 4 * KiB;
  return { key, value: Buffer.alloc(text.length + (random.readUInt32LE(4) % most), text) };
}

export async function run(context: CommandContext): Promise<void> {
  const { settings, terminal, signal } = context;
  const seed = must(settings.number('seed'), '--seed');
  const round = must(settings.number('round'), '--round');
  await terminal.writeThrough('opening\n');
  await withStore(context, async (store) => {
    await terminal.writeThrough('open\n');
    await inLanes(writerLanes, writerLanes, async (lane) => {
      for (let number = 0; ; number++) {
        throwIfAborted(signal);
        const { key, value } = laneWrite(seed, round, lane, number);
        if (value === null) await store.del(key);
        else await store.put<string, Uint8Array>(key, value, byteValues);
        await terminal.writeThrough(`${lane}.\n`);
      }
    });
  });
}
