/** Ctrl-C during a cluster change: sends nothing more, and reports what was already sent. */
import {
  errorCodes,
  isThemisError,
  ThemisError,
  untilAborted,
} from '../../../runtime/base/index.js';
import { throwIfAborted } from '../common/with-store.js';

export class ChangeRequests {
  readonly #signal: AbortSignal;
  /** Requests that were sent, and not refused. */
  #sent = 0;

  constructor(signal: AbortSignal) {
    this.#signal = signal;
  }

  /** Throws at the signal: THEMIS_ABORTED, or THEMIS_OUTCOME_UNKNOWN after a request. */
  async during<T>(work: Promise<T>): Promise<T> {
    try {
      return await untilAborted(this.#signal, work);
    } catch (error) {
      if (this.#sent === 0 || !isThemisError(error, 'THEMIS_ABORTED')) throw error;
      const message =
        'Interrupted after the request was sent. The change may take effect; see themis shard ' +
        'list and themis cluster status before you repeat it.';
      throw new ThemisError('THEMIS_OUTCOME_UNKNOWN', message);
    }
  }

  /** Throws THEMIS_ABORTED after the signal, and sends nothing then. */
  async send(request: () => Promise<void>): Promise<void> {
    throwIfAborted(this.#signal);
    this.#sent++;
    try {
      await request();
    } catch (error) {
      if (isThemisError(error) && errorCodes[error.code].outcome !== 'unknown') this.#sent--;
      throw error;
    }
  }
}
