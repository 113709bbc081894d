/**
 * Finds the encodings that decode strings, so that a read needs no Buffer for them. The store's
 * format is `buffer`; abstract-level adapts `utf8` and `json` to it by `toString`, which a string
 * has as well.
 */
import { AbstractIterator } from 'abstract-level';
import type { EntryForm, PartForm } from '../../storage/state/index.js';

export interface Decoder {
  readonly name: string;
  decode(data: never): unknown;
}

const takesStringsCache = new WeakMap<Decoder, boolean>();

export function takesStrings(decoder: Decoder): boolean {
  let takes = takesStringsCache.get(decoder);
  if (takes === undefined) {
    takes = ['utf8+buffer', 'json+buffer'].includes(decoder.name) && decodesZero(decoder);
    takesStringsCache.set(decoder, takes);
  }
  return takes;
}

/** Tests the decoder, because a custom encoding may have the name of a built-in one. */
function decodesZero(decoder: Decoder): boolean {
  try {
    return String(decoder.decode('0' as never)) === '0';
  } catch {
    return false;
  }
}

/** abstract-level puts the encodings into the options of an iterator, under these symbols. */
const keyEncoding: symbol = Reflect.get(AbstractIterator, 'keyEncoding');
const valueEncoding: symbol = Reflect.get(AbstractIterator, 'valueEncoding');

export function keyDecoderIn(options: object): Decoder {
  return (options as Record<symbol, Decoder>)[keyEncoding] as Decoder;
}

export function valueDecoderIn(options: object): Decoder {
  return (options as Record<symbol, Decoder>)[valueEncoding] as Decoder;
}

export interface FormOptions {
  /** Set by an iterator that reads through another iterator, and decodes the entries itself. */
  readonly entryForm?: EntryForm;
}

/** The cheapest form of entries that an iterator with these options can decode. */
export function entryFormOf(options: object): EntryForm {
  const { entryForm }: FormOptions = options;
  if (entryForm !== undefined) return entryForm;
  return { keys: partForm(keyDecoderIn(options)), values: partForm(valueDecoderIn(options)) };
}

function partForm(decoder: Decoder): PartForm {
  return takesStrings(decoder) ? 'string' : 'bytes';
}
