/**
 * common: the checks of names and options, and the format of values, that all modules share.
 * Invariants: a value that the encoding accepts is decoded as an equal one.
 */
export { type AnyDatabase, checkName, optionsAmong, wholeNumber } from './arguments.ts';
export { cborEncoding, hasFields } from './cbor.ts';
export { copyOfData, isSameData } from './copy-of-data.ts';
export { joinTransaction } from './join-transaction.ts';
export { type LevelWrite, type ModuleTransaction, storedWrite, writeIn } from './level-writes.ts';
export { PageDecoder, unusual } from './page-decoder.ts';
export { sublevelNames } from './sublevel-names.ts';
