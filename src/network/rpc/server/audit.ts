/** Writes administrative calls to the audit log, and all calls that are refused for their role. */

import { type AuditLog, isAdministrative } from '../../security/index.js';
import type { SessionGuard } from '../../session/index.js';
import { statusOf } from '../error-status.js';
import { rightOf } from '../method-rights.js';
import { peerText } from '../server-stream.js';
import { statusCodes, statusNameOf } from '../status-codes.js';
import type { Interceptor } from './call-runner.js';
import type { ServerCall } from './server-call.js';

export function auditing(log: AuditLog): Interceptor {
  return {
    end({ path, peer, request }, { code }) {
      const isAlwaysLogged = isAdministrative(rightOf(path));
      if (!isAlwaysLogged && code !== statusCodes.PERMISSION_DENIED) return;
      const who = peer.name ?? 'unknown';
      const entry = { who, from: peer.address, what: path, outcome: statusNameOf(code) };
      if (isAlwaysLogged) log.record({ ...entry, request });
      else log.recordRefusal(entry);
    },
  };
}

/** Checks calls inside a session, and writes them to the audit log by the same rule. */
export function sessionGuard({ path, peer }: ServerCall, log: AuditLog): SessionGuard {
  const entryOf = (call: string, error: unknown) => {
    const outcome = statusNameOf(error === null ? 0 : statusOf(error).code);
    const what = `${path}/${call}`;
    return { who: peer.name ?? 'unknown', from: peer.address, what, outcome };
  };
  return {
    caller: peerText(peer),
    audit: (call, error) => log.record(entryOf(call, error)),
    authorize(call, right) {
      try {
        peer.authorize(`${path}/${call}`, right);
      } catch (error) {
        if (isAdministrative(right)) log.record(entryOf(call, error));
        // A call without a right is one of a later release, which no role would allow.
        else if (right !== null) log.recordRefusal(entryOf(call, error));
        throw error;
      }
    },
  };
}
