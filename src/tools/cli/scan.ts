/** themis scan: entries in the order of their keys. */

import type { Themis } from '../../api/database/index.js';
import { recordJson } from '../../modules/collection/index.js';
import { must } from '../../runtime/base/index.js';
import type { CommandContext } from './common/command.js';
import { encodeBytes, isTextEncoding, type TextEncoding } from './common/encoding.js';
import { keyEncodingOf, printedKey } from './common/key-argument.js';
import { type ListedEntry, listEntries, rangeOf } from './common/key-range.js';
import { asBytes, readStore, throwIfAborted } from './common/with-store.js';
import { fit, printable } from './text/text-width.js';
import { bytesText } from './text/units-text.js';

/** The printed form of an entry's value. */
type ShownValue =
  | { readonly kind: 'key' }
  | { readonly kind: 'value'; readonly bytes: Uint8Array }
  /** The value lies on devices and was not asked for. */
  | { readonly kind: 'large'; readonly length: number };

export async function run(context: CommandContext): Promise<void> {
  const range = rangeOf(context);
  const line = lineWriter(context);
  await readStore(context, async (store) => {
    for await (const entry of listEntries(store, range, !context.settings.isOn('keysOnly'))) {
      throwIfAborted(context.signal);
      const shown = await shownOf(context, store, entry);
      if (shown !== null) await context.terminal.write(line(entry[0], shown));
    }
  });
}

/** Null for a value that was deleted since the scan began. */
async function shownOf(
  { settings }: CommandContext,
  store: Themis,
  [key, value]: ListedEntry,
): Promise<ShownValue | null> {
  if (settings.isOn('keysOnly')) return { kind: 'key' };
  if (value !== null) return { kind: 'value', bytes: value };
  if (settings.isOn('large')) {
    const bytes = await store.get<Uint8Array, Uint8Array>(key, asBytes);
    return bytes === undefined ? null : { kind: 'value', bytes };
  }
  const stat = await store.stat(key);
  return stat === undefined ? null : { kind: 'large', length: stat.bytes };
}

function lineWriter(context: CommandContext): (key: Uint8Array, shown: ShownValue) => string {
  const { settings, terminal } = context;
  const name = settings.text('encoding') ?? 'utf8';
  const encoding = must(isTextEncoding(name) ? name : null, 'the flag allows text encodings alone');
  const keyEncoding = keyEncodingOf(context);
  if (context.isJson) {
    return (key, shown) => {
      const { text, encoding: used } = encodeBytes(key, keyEncoding);
      const entry = { key: text, keyEncoding: used, ...valueFields(shown, encoding) };
      return `${JSON.stringify(entry)}\n`;
    };
  }
  return (key, shown) => {
    const text = keyEncoding === 'utf8' ? printedKey(key) : textOf(key, keyEncoding);
    switch (shown.kind) {
      case 'key':
        return `${text}\n`;
      case 'large':
        return `${text}\t<${bytesText(shown.length)} on devices>\n`;
      case 'value': {
        const record = encoding === 'utf8' ? recordJson(key, shown.bytes) : null;
        return `${fit(`${text}\t${record ?? textOf(shown.bytes, encoding)}`, terminal.columns)}\n`;
      }
    }
  };
}

function valueFields(shown: ShownValue, encoding: TextEncoding): object {
  switch (shown.kind) {
    case 'key':
      return {};
    case 'large':
      return { value: null, encoding: null, bytes: shown.length };
    case 'value': {
      const { text, encoding: used } = encodeBytes(shown.bytes, encoding);
      return { value: text, encoding: used, bytes: shown.bytes.length };
    }
  }
}

function textOf(bytes: Uint8Array, encoding: TextEncoding): string {
  return encoding === 'utf8' ? printable(bytes) : encodeBytes(bytes, encoding).text;
}
