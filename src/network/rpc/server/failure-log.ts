/** Reports calls that failed through a server fault or were denied access, with a rate limit. */
import { isThemisError, messageOf } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Clock } from '../../../runtime/io/index.ts';
import type { CallFailure } from '../../frames/index.ts';
import { peerText } from '../server-stream.ts';
import { statusCodes } from '../status-codes.ts';
import type { Interceptor } from './call-runner.ts';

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
  let period = 0;
  /** Refusals already reported in this period: a refused peer keeps calling. */
  const refusals = new Set<string>();
  return {
    end: ({ path, peer, tookMs, traceparent }, { code }, error) => {
      if (!reported.has(code)) return;
      const nowMs = clock.monotonicMs();
      const now = Math.floor(nowMs / 1000);
      if (now !== second) count = 0;
      second = now;
      const newPeriod = Math.floor(nowMs / limits.rpcRefusalReportMs);
      if (newPeriod !== period) refusals.clear();
      period = newPeriod;
      const message = messageOf(error);
      if (refusals.has(message) || ++count > limits.rpcFailuresReportedMax) {
        skipped++;
        return;
      }
      if (code === statusCodes.UNAUTHENTICATED) refusals.add(message);
      report({
        method: path,
        peer: peerText(peer),
        code: isThemisError(error) ? error.code : 'THEMIS_ASSERTION',
        message,
        tookMs,
        traceparent,
        skipped,
      });
      skipped = 0;
    },
  };
}
