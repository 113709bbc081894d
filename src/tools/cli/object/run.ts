/** themis object put, get, list and stat. */

import type { Themis } from '../../../api/database/index.ts';
import { countText, plural, usageError } from '../../../runtime/base/index.ts';
import type { ValueLayout } from '../../../store/contract/index.ts';
import { type Answer, absolute, type CliContext } from '../common/command.ts';
import { encodeBytes } from '../common/encoding.ts';
import { keyEncodingOf, namedKey, statOf } from '../common/key-argument.ts';
import { listEntries, rangeOf } from '../common/key-range.ts';
import { checkRawPut } from '../common/raw-writes.ts';
import { startTransfer } from '../common/transfer.ts';
import { fileSource, stdinSource } from '../common/value-source.ts';
import { readStore, throwIfAborted, withStore } from '../common/with-store.ts';
import { renderPairs } from '../text/table.ts';
import { fit, pad, printable } from '../text/text-width.ts';
import { bytesText, durationText, throughputText } from '../text/units-text.ts';
import { byteSpan } from './byte-range.ts';
import { openTarget } from './target-file.ts';

export async function put(context: CliContext): Promise<Answer> {
  const { terminal } = context;
  const [keyIn, [word]] = [namedKey(context), context.words];
  const file = context.words[1] ?? '-';
  const source =
    file === '-'
      ? stdinSource(context, 'a value is needed: name a file, or pipe something in')
      : fileSource(context, file, 'the file');
  const store = async (opened: Themis) => {
    const { key } = await keyIn(opened);
    await checkRawPut(context, opened, key);
    const transfer = startTransfer(context, 'Storing', source.chunks, source.bytes);
    try {
      await opened.putStream(key, transfer.chunks);
    } finally {
      transfer.end();
    }
    const { bytes, durationMs } = transfer.end();
    return { bytes, durationMs, large: (await opened.stat(key))?.large ?? null };
  };
  const stored = await withStore(context, store, { createIfMissing: true });
  const { bytes, durationMs } = stored;
  const pace = `${durationText(durationMs)}, ${throughputText(bytes, durationMs)}`;
  const what = `${word} (${bytesText(bytes)}) as ${keptText(stored)} in ${pace}`;
  const text = terminal.isTty ? `${terminal.style.good('stored')} ${what}` : null;
  return { value: { key: word, ...stored }, isLine: true, text };
}

/** The file is renamed into place when complete, so an interrupted get keeps the old one. */
export async function get(context: CliContext): Promise<Answer | undefined> {
  const { environment, isJson, settings, terminal, words } = context;
  const keyIn = namedKey(context);
  const file = words[1] ?? '-';
  if (file === '-' && isJson) {
    throw usageError('with -o json name a file: stdout cannot hold the value and the answer');
  }
  return readStore(context, async (store) => {
    const named = await keyIn(store);
    const stat = await statOf(store, named);
    const range = settings.text('range');
    const span = range === null ? { start: 0, end: stat.bytes } : byteSpan(range, stat.bytes);
    const path = absolute(context, file);
    const target = file === '-' ? null : openTarget(environment.fileSystem, path);
    const source = store.getStream(named.key, span);
    const transfer = startTransfer(context, 'Reading', source, span.end - span.start);
    try {
      for await (const chunk of transfer.chunks) {
        if (target === null) await terminal.write(chunk);
        else target.write(chunk);
      }
      target?.finish();
    } finally {
      transfer.end();
      target?.close();
    }
    if (target === null) return undefined;
    const { bytes, durationMs } = transfer.end();
    const pace = `${durationText(durationMs)}, ${throughputText(bytes, durationMs)}`;
    const what = `${file} (${bytesText(bytes)}) in ${pace}, every byte verified`;
    const text = terminal.isTty ? `${terminal.style.good('wrote')} ${what}` : null;
    return { value: { key: named.word, file: path, bytes, durationMs }, isLine: true, text };
  });
}

/** Columns of fixed width: lines are printed as they are found, however many there are. */
const widths = { size: 10, kept: 10, fragments: 14 } as const;

export async function list(context: CliContext): Promise<void> {
  const range = rangeOf(context);
  const { terminal, isJson } = context;
  await readStore(context, async (store) => {
    if (terminal.isTty && !isJson) {
      const titles = columns('Size', 'Kept as', 'Fragments', 'Key');
      await terminal.write(`${terminal.style.bold(titles)}\n`);
    }
    for await (const [key, value] of listEntries(store, range)) {
      throwIfAborted(context.signal);
      const stat =
        value === undefined ? await store.stat(key) : { bytes: value.length, large: null };
      if (stat !== undefined) await terminal.write(`${lineOf(context, key, stat)}\n`);
    }
  });
}

function lineOf(context: CliContext, key: Uint8Array, stat: ValueLayout): string {
  const wanted = keyEncodingOf(context);
  const { text, encoding: keyEncoding } = encodeBytes(key, wanted);
  if (context.isJson)
    return JSON.stringify({ key: text, keyEncoding, bytes: stat.bytes, large: stat.large });
  const name = wanted === 'utf8' ? printable(key) : text;
  const line = columns(bytesText(stat.bytes), keptText(stat), fragmentsText(stat), name);
  return fit(line, context.terminal.columns);
}

function columns(size: string, kept: string, fragments: string, key: string): string {
  const cells = [
    pad(size, widths.size, 'right'),
    pad(kept, widths.kept, 'left'),
    pad(fragments, widths.fragments, 'left'),
    key,
  ];
  return cells.join('  ');
}

export async function stat(context: CliContext): Promise<Answer> {
  const [keyIn, [key = '']] = [namedKey(context), context.words];
  const stat = await readStore(context, async (store) => statOf(store, await keyIn(store)));
  return {
    value: { key, bytes: stat.bytes, large: stat.large },
    isLine: true,
    text: renderPairs(statPairs(key, stat)),
  };
}

function statPairs(key: string, stat: ValueLayout): [name: string, value: string][] {
  const { bytes, large } = stat;
  const pairs: [string, string][] = [
    ['key', key],
    ['size', bytes < 1024 ? bytesText(bytes) : `${bytesText(bytes)} (${countText(bytes)} bytes)`],
  ];
  if (large === null) return [...pairs, ['kept as', 'inline, in the log and the state']];
  const missing = large.fragments - large.present;
  const lack =
    missing === 0
      ? ''
      : `; ${plural(missing, 'is', 'are')} missing, and rebuilt automatically (or now: themis repair)`;
  const loss =
    large.parity === 0
      ? 'no device of them may be lost'
      : `any ${plural(large.parity, 'device')} may be lost`;
  return [
    ...pairs,
    ['kept as', `${keptText(stat)} in ${plural(large.stripes, 'stripe')}: ${loss}`],
    ['fragments', `${fragmentsText(stat)} on devices${lack}`],
    ['blob', String(large.blob)],
  ];
}

/** `inline`, `4+2`, `3 copies`, `1 copy`. */
function keptText({ large }: Pick<ValueLayout, 'large'>): string {
  if (large === null) return 'inline';
  const { data, parity } = large;
  if (data > 1) return `${data}+${parity}`;
  return parity === 0 ? '1 copy' : `${parity + 1} copies`;
}

/** `18 of 18`; a dash for a value that has no fragments. */
function fragmentsText({ large }: Pick<ValueLayout, 'large'>): string {
  return large === null ? '-' : `${large.present} of ${large.fragments}`;
}
