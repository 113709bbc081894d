/**
 * codec: values as bytes, for the bodies of messages and for records.
 *
 *   body-writer   writes numbers and bytes in sequence
 *   body-reader   reads them back
 *   codec         pairs of a writer and a reader, and their composition
 *
 * May import: base.
 */
export { type BodyReader, bodyReader, retainable } from './body-reader.js';
export { BodyWriter, bodyOf, jsonBody } from './body-writer.js';
export {
  allOf,
  bytes,
  type Codec,
  fields,
  flag,
  json,
  kindsOf,
  lastBytes,
  listOf,
  orNull,
  text,
  varint,
  varintOrNull,
} from './codec.js';
