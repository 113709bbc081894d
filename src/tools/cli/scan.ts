/** themis scan: entries in the order of their keys. */

import { recordJson } from '../../modules/collection/index.ts';
import { isBytes } from '../../runtime/base/index.ts';
import type { ValueLayout } from '../../store/contract/index.ts';
import type { CliContext } from './common/command.ts';
import { encodeBytes, type TextEncoding } from './common/encoding.ts';
import { keyEncodingOf, printedKey } from './common/key-argument.ts';
import { listEntries, rangeOf } from './common/key-range.ts';
import { asBytes, readStore, throwIfAborted } from './common/with-store.ts';
import { jobJson } from './queue/job-json.ts';
import { fit, printable } from './text/text-width.ts';
import { bytesText } from './text/units-text.ts';

/** A value that lies on devices and was not asked for is shown by its size. Null: keys only. */
type ShownValue = Uint8Array | ValueLayout | null;

export async function run(context: CliContext): Promise<void> {
  const { settings, terminal, isJson } = context;
  const range = rangeOf(context);
  const isKeysOnly = settings.isOn('keysOnly');
  const lineOf = isJson ? jsonLine : textLine;
  await readStore(context, async (store) => {
    const readLarge = (key: Uint8Array): Promise<Uint8Array | ValueLayout | undefined> =>
      settings.isOn('large') ? store.get<Uint8Array, Uint8Array>(key, asBytes) : store.stat(key);
    for await (const [key, value] of listEntries(store, range, !isKeysOnly)) {
      throwIfAborted(context.signal);
      const shown = isKeysOnly ? null : (value ?? (await readLarge(key)));
      // A large value may have been deleted since the scan began.
      if (shown !== undefined) await terminal.write(`${lineOf(context, key, shown)}\n`);
    }
  });
}

function jsonLine(context: CliContext, key: Uint8Array, shown: ShownValue): string {
  const { text, encoding: keyEncoding } = encodeBytes(key, keyEncodingOf(context));
  return JSON.stringify({ key: text, keyEncoding, ...valueFields(context, shown) });
}

function valueFields({ settings }: CliContext, shown: ShownValue): object {
  if (shown === null) return {};
  if (!isBytes(shown)) return { value: null, encoding: null, bytes: shown.bytes };
  const { text, encoding } = encodeBytes(shown, settings.text('encoding') as TextEncoding);
  return { value: text, encoding, bytes: shown.length };
}

function textLine(context: CliContext, key: Uint8Array, shown: ShownValue): string {
  const keyEncoding = keyEncodingOf(context);
  const name = keyEncoding === 'utf8' ? printedKey(key) : textOf(key, keyEncoding);
  if (shown === null) return name;
  if (!isBytes(shown)) return `${name}\t<${bytesText(shown.bytes)} on devices>`;
  const encoding = context.settings.text('encoding') as TextEncoding;
  const record = encoding === 'utf8' ? (recordJson(key, shown) ?? jobJson(key, shown)) : null;
  return fit(`${name}\t${record ?? textOf(shown, encoding)}`, context.terminal.columns);
}

function textOf(bytes: Uint8Array, encoding: TextEncoding): string {
  return encoding === 'utf8' ? printable(bytes) : encodeBytes(bytes, encoding).text;
}
