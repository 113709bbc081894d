/**
 * keyv: the entry point `themis-engine/keyv`, a storage adapter for Keyv 5 and 6.
 * Invariants: namespaces share no key, whatever characters their names have.
 */
export { KeyvThemis } from './keyv-themis.ts';
