/** Reports calls that failed for reasons of the server, a bounded number in a second. */
import { isThemisError, messageOf } from '../../base/index.js';
import { limits } from '../../config/index.js';
import type { CallFailure } from '../../frames/index.js';
import type { Clock } from '../../io/index.js';
import { peerText } from '../server-stream.js';
import { statusCodes } from '../status-codes.js';
import type { Interceptor } from './call-runner.js';

/** Other failures are caused by the client, or are for the client to handle. */
const reported: ReadonlySet<number> = new Set([
  statusCodes.UNKNOWN,
  statusCodes.INTERNAL,
  statusCodes.DATA_LOSS,
  statusCodes.UNAUTHENTICATED,
  statusCodes.PERMISSION_DENIED,
]);

export function failureLog(clock: Clock, report: (failure: CallFailure) => void): Interceptor {
  let second = 0;
  let count = 0;
  let skipped = 0;
  return {
    end: ({ path, peer, tookMs, traceparent }, { code }, error) => {
      if (!reported.has(code)) return;
      const now = Math.floor(clock.monotonicMs() / 1000);
      if (now !== second) count = 0;
      second = now;
      if (++count > limits.rpcFailuresReportedMax) {
        skipped++;
        return;
      }
      report({
        method: path,
        peer: peerText(peer),
        code: isThemisError(error) ? error.code : 'THEMIS_ASSERTION',
        message: messageOf(error),
        tookMs,
        traceparent,
        skipped,
      });
      skipped = 0;
    },
  };
}
