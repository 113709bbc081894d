/** themis export: writes the entries of a store as lines of JSON. */

import { readStoppedNode, storeOf } from '../../../api/database/index.js';
import { type KeyRange, ThemisError, usageError } from '../../../runtime/base/index.js';
import { isOutage } from '../../../runtime/io/index.js';
import { chunksOfKey } from '../../../storage/blob/index.js';
import { BlobReference, readBy, userRange } from '../../../storage/state/index.js';
import {
  type CopiedStore,
  EntryReader,
  HeldSource,
  type RestoreSource,
  repeated,
  reportRange,
  sourceOfStore,
  unlessDamaged,
  withoutLost,
  withoutLostRanges,
} from '../../../store/backup/index.js';
import { refuseHalfRestored, unfinishedRestore } from '../../../store/contract/index.js';
import type { CommandContext } from '../common/command.js';
import { rangeOf } from '../common/key-range.js';
import { readStore, throwIfAborted } from '../common/with-store.js';
import { adviseOnLost, lostListener, stoppedNodeOf } from './copy-source.js';
import { type EntryMarks, entryText, exportHeader } from './entry-line.js';

export async function run(context: CommandContext): Promise<void> {
  const range = userRange(rangeOf(context));
  const write = (store: CopiedStore) => exportRange(context, store, range);
  const node = stoppedNodeOf(context);
  if (node !== null && context.settings.text('sublevel') !== null) {
    throw usageError(
      '--sublevel needs a store or a cluster; for the folder of a node, use --prefix',
    );
  }
  const written =
    node === null ? readStore(context, (db) => write(storeOf(db))) : readStoppedNode(node, write);
  await written.catch(adviseOnLost);
}

/** The part of a range that follows a key. */
function restOf(range: KeyRange, key: Uint8Array): KeyRange {
  const { gte: _, ...upwards } = range;
  return range.reverse === true ? { ...range, lt: key } : { ...upwards, gt: key };
}

/** If the node that holds the snapshot fails, the export continues from a new snapshot. */
async function exportRange(
  context: CommandContext,
  store: CopiedStore,
  range: KeyRange,
): Promise<void> {
  const { terminal, signal, settings, environment } = context;
  const { onLost } = lostListener(context);
  const limit = settings.number('limit') ?? Infinity;
  /** The keys that are not written yet. */
  let rest = range;
  let written = 0;
  /** The entries that were written before the current snapshot. */
  let before = 0;
  /** Number of snapshots from which entries were written. */
  let moments = 0;

  const writeRest = async (whole: RestoreSource): Promise<void> => {
    const sound = onLost && withoutLostRanges(whole, (lost) => reportRange(onLost, lost));
    const source = sound ? withoutLost(sound, onLost) : whole;
    const cursor = source.iterate(rest);
    const limited = readBy(cursor, async (count) => {
      return written < limit ? cursor.nextv(Math.min(count, limit - written)) : [];
    });
    await new EntryReader(limited, async (entries) => {
      if (written === before && ++moments > 1) {
        terminal.note(
          `note: a node was lost; after ${before} entries, the export is of a later point in time\n`,
        );
      }
      for (const [key, value, expiresMs] of entries) {
        throwIfAborted(signal);
        if (value instanceof BlobReference) {
          await writeLarge(context, key, chunksOfKey(key, source.readLarge(value)), expiresMs);
        } else await terminal.write(entryText(key, value, { expiresMs }));
        written++;
        rest = restOf(rest, key);
      }
    }).readAll();
  };

  const { clock, timers } = environment;
  const outages = { clock, timers, check: () => throwIfAborted(signal) };
  refuseHalfRestored(await repeated(outages, () => unlessDamaged(unfinishedRestore(store))));
  const omissions = await repeated(outages, () => sourceOfStore(store, '').omissions());
  for (const finding of omissions?.findings ?? []) terminal.note(`note: ${finding}\n`);
  await terminal.write(`${JSON.stringify(exportHeader)}\n`);
  await repeated({ ...outages, hasAdvanced: () => written > before }, async () => {
    before = written;
    const held = new HeldSource(store);
    try {
      await writeRest(sourceOfStore(store, '', held.version));
    } finally {
      held.release();
    }
  });
  await terminal.write(
    `${JSON.stringify({ entries: written, ...(moments > 1 && { moments }) })}\n`,
  );
}

/** Writes a large value in parts, one per line. */
async function writeLarge(
  { terminal, signal }: CommandContext,
  key: Uint8Array,
  chunks: AsyncIterable<Uint8Array>,
  expiresMs: number | undefined,
): Promise<void> {
  let marks: EntryMarks = { expiresMs };
  let part: Buffer | null = null;
  let isBegun = false;
  try {
    for await (const chunk of chunks) {
      throwIfAborted(signal);
      if (part !== null) {
        isBegun = true;
        await terminal.write(entryText(key, part, { ...marks, more: true }));
        marks = {};
      }
      part = Buffer.from(chunk);
    }
  } catch (error) {
    if (!isBegun || !isOutage(error, 'copy')) throw error;
    // A new snapshot may have another value under the key.
    const message = `The export broke off within a large value (${error.message}). Repeat it.`;
    throw new ThemisError('THEMIS_IO', message, error);
  }
  await terminal.write(entryText(key, part ?? Buffer.alloc(0), marks));
}
