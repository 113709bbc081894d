/** themis export: writes the entries of a store as lines of JSON. */

import { readStoppedNode, storeOf, type Themis } from '../../../api/database/index.ts';
import { type KeyRange, ThemisError, usageError } from '../../../runtime/base/index.ts';
import { isOutage } from '../../../runtime/io/index.ts';
import { chunksOfKey } from '../../../storage/blob/index.ts';
import { BlobReference, readBy, unlessDamaged, userRange } from '../../../storage/state/index.ts';
import {
  type CopiedStore,
  EntryReader,
  HeldSource,
  type RestoreSource,
  repeated,
  reportRange,
  sourceOfStore,
  withoutLost,
  withoutLostRanges,
} from '../../../store/backup/index.ts';
import { refuseHalfRestored, unfinishedRestore } from '../../../store/contract/index.ts';
import type { CliContext } from '../common/command.ts';
import { rangeOf } from '../common/key-range.ts';
import { asBytes, readStore, throwIfAborted } from '../common/with-store.ts';
import { adviseOnLost, lostListener, stoppedNodeOf } from './copy-source.ts';
import { type EntryMarks, entryText, exportHeader } from './entry-line.ts';

export async function run(context: CliContext): Promise<void> {
  const range = userRange(rangeOf(context));
  const write = (store: CopiedStore) => exportRange(context, store, range);
  const node = stoppedNodeOf(context);
  const sublevel = context.settings.text('sublevel');
  if (node !== null && sublevel !== null) {
    throw usageError(
      '--sublevel needs a store or a cluster; for the folder of a node, use --prefix',
    );
  }
  const writeDatabase = async (db: Themis): Promise<void> => {
    if (sublevel !== null && (await db.keys({ limit: 1, ...asBytes }).all()).length === 0) {
      const message = `the sublevel ${sublevel} has no keys; see themis collection list`;
      throw new ThemisError('THEMIS_KEY_NOT_FOUND', message);
    }
    await write(storeOf(db));
  };
  const written = node === null ? readStore(context, writeDatabase) : readStoppedNode(node, write);
  await written.catch(adviseOnLost);
}

/** Reads one snapshot. It takes another after an outage only while it has written nothing. */
async function exportRange(
  context: CliContext,
  store: CopiedStore,
  range: KeyRange,
): Promise<void> {
  const { terminal, signal, settings, environment } = context;
  const { onLost } = lostListener(context);
  const limit = settings.number('limit') ?? Infinity;
  let written = 0;
  let isBegun = false;

  const writeAll = async (whole: RestoreSource): Promise<void> => {
    const sound = onLost && withoutLostRanges(whole, (lost) => reportRange(onLost, lost));
    const source = sound ? withoutLost(sound, onLost) : whole;
    const cursor = source.iterate(range);
    const limited = readBy(cursor, async (count) => {
      return written < limit ? cursor.nextv(Math.min(count, limit - written)) : [];
    });
    await new EntryReader(limited, async (entries) => {
      for (const [key, value, expiresMs] of entries) {
        throwIfAborted(signal);
        isBegun = true;
        if (value instanceof BlobReference) {
          await writeLarge(context, key, chunksOfKey(key, source.readLarge(value)), expiresMs);
        } else await terminal.write(entryText(key, value, { expiresMs }));
        written++;
      }
    }).readAll();
  };

  const { clock, timers } = environment;
  const outages = { clock, timers, check: () => throwIfAborted(signal) };
  refuseHalfRestored(await repeated(outages, () => unlessDamaged(unfinishedRestore(store))));
  const omissions = await repeated(outages, () => sourceOfStore(store, '').omissions());
  for (const finding of omissions?.findings ?? []) terminal.note(`note: ${finding}\n`);
  await terminal.write(`${JSON.stringify(exportHeader)}\n`);
  await repeated(outages, async () => {
    const held = new HeldSource(store);
    try {
      await writeAll(sourceOfStore(store, '', held.version));
    } catch (error) {
      if (!isBegun || !isOutage(error, 'copy')) throw error;
      const message = `The export lost its snapshot and is incomplete (${error.message}). Repeat it.`;
      throw new ThemisError('THEMIS_IO', message, error);
    } finally {
      held.release();
    }
  });
  await terminal.write(`${JSON.stringify({ entries: written })}\n`);
}

/** Writes a large value in parts, one per line. */
async function writeLarge(
  { terminal, signal }: CliContext,
  key: Uint8Array,
  chunks: AsyncIterable<Uint8Array>,
  expiresMs: number | undefined,
): Promise<void> {
  let marks: EntryMarks = { expiresMs };
  let part: Buffer | null = null;
  for await (const chunk of chunks) {
    throwIfAborted(signal);
    if (part !== null) {
      await terminal.write(entryText(key, part, { ...marks, more: true }));
      marks = {};
    }
    part = Buffer.from(chunk);
  }
  await terminal.write(entryText(key, part ?? Buffer.alloc(0), marks));
}
