/** Derives the types of keys and values from the encodings in the options. */
import type { Transcoder } from 'abstract-level';
import type { EncodingOption } from '../../runtime/config/index.ts';
import type { Tuple } from '../level/index.ts';

export interface Encodings<KE extends EncodingOption, VE extends EncodingOption> {
  readonly keyEncoding?: KE | undefined;
  readonly valueEncoding?: VE | undefined;
}

/** The web's APIs need a view of an `ArrayBuffer`, while a write takes a view of any memory. */
// biome-ignore lint/suspicious/noExplicitAny: only `any` is both
type AnyMemory = any;
type DecodedBytes = Record<'buffer' | 'binary', Buffer<AnyMemory>> & {
  view: Uint8Array<AnyMemory>;
};

/** Decoded type of an encoding; text when the options name none. */
export type Decoded<E extends EncodingOption> = string extends E
  ? string
  : E extends 'tuple'
    ? Tuple
    : E extends keyof DecodedBytes
      ? DecodedBytes[E]
      : E extends Transcoder.KnownEncodingName
        ? Transcoder.KnownEncodingOutput<E>
        : E extends Transcoder.PartialEncoding<infer T>
          ? T
          : string;
