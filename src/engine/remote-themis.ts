/** Themis over a connection: what cannot be had there is declared as missing. */
import { Themis } from './themis.js';

export class RemoteThemis<K = string, V = string> extends Themis<K, V> {
  protected static override readonly features = {
    ...Themis.features,
    getSync: false,
    createIfMissing: false,
    errorIfExists: false,
  };
}
