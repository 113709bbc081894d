/**
 * codec: values as bytes, for the bodies of messages and for records.
 *
 *   body-writer   writes numbers and bytes in sequence
 *   codec         pairs of a writer and a reader, and their composition
 *   shape         checks of JSON
 *
 * May import: base.
 */

export { BodyWriter, bodyOf, jsonBody } from './body-writer.ts';
export {
  allOf,
  type BodyReader,
  bodyReader,
  bytes,
  type Codec,
  fields,
  flag,
  json,
  kindsOf,
  lastBytes,
  listOf,
  orNull,
  retainable,
  text,
  varint,
  varintOrNull,
} from './codec.ts';
export { hasFields, isBetween, isCount, isJsonOf, isListOf, isOptional, isText } from './shape.ts';
