/**
 * Finds the encodings that decode strings, so that a read needs no Buffer for them. The store's
 * format is `buffer`; the built-in `utf8` and `json` decode it by `toString`, which a string has as
 * well. `tuple` decodes a string with a character for each byte.
 */
import { AbstractIterator } from 'abstract-level';
import type { EntryForm, PartForm } from '../../storage/state/index.js';
import { builtInOf } from './built-in-encodings.js';

export interface Decoder {
  decode(data: never): unknown;
}

export function takesStrings(decoder: Decoder): boolean {
  const name = builtInOf(decoder)?.name;
  return name === 'utf8+buffer' || name === 'json+buffer';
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
  if (takesStrings(decoder)) return 'string';
  return builtInOf(decoder)?.name === 'tuple' ? 'latin1' : 'bytes';
}
