/** Themis over a connection; it declares the features that are missing there. */
import { Themis } from './themis.js';

export class RemoteThemis<K = string, V = string> extends Themis<K, V> {
  protected static override readonly features = {
    ...Themis.features,
    getSync: false,
    createIfMissing: false,
    errorIfExists: false,
  };
}
