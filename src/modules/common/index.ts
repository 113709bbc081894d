/**
 * common: the checks of names and options, and the format of values, that all modules share.
 * Invariants: a value that the encoding accepts is decoded as an equal one.
 */
export { type AnyDatabase, checkName, optionsAmong, wholeNumber } from './arguments.js';
export { cborEncoding, hasFields } from './cbor.js';
export { copyOfData } from './copy-of-data.js';
export { joinTransaction } from './join-transaction.js';
export { PageDecoder, unusual } from './page-decoder.js';
