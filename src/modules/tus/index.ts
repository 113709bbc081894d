/**
 * tus: the entry point `themis-engine/tus`. The data store and the locker of @tus/server.
 * Invariants: the offset that a client gets is durable.
 */
export { ThemisLocker } from './tus-locker.ts';
export { ThemisTusStore, type TusMetadata, type TusStoreOptions } from './tus-store.ts';
