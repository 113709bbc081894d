/** Writes administrative calls to the audit log, refused ones included. */

import { type AuditLog, isAdministrative } from '../../security/index.js';
import type { SessionGuard } from '../../session/index.js';
import { statusOf } from '../error-status.js';
import { peerText } from '../server-stream.js';
import { statusNameOf } from '../status-codes.js';
import type { Interceptor } from './call-runner.js';
import type { ServerCall } from './server-call.js';

export function auditing(log: AuditLog): Interceptor {
  return {
    end({ path, peer, request }, { code }) {
      if (!isAdministrative(path)) return;
      const who = peer.name ?? 'unknown';
      log.record({ who, from: peer.address, what: path, request, outcome: statusNameOf(code) });
    },
  };
}

/** Checks calls inside a session, and writes the administrative ones to the audit log. */
export function sessionGuard({ path, peer }: ServerCall, log: AuditLog): SessionGuard {
  const audit = (call: string, error: unknown): void => {
    const outcome = statusNameOf(error === null ? 0 : statusOf(error).code);
    const what = `${path}/${call}`;
    log.record({ who: peer.name ?? 'unknown', from: peer.address, what, outcome });
  };
  return {
    caller: peerText(peer),
    audit,
    authorize(call, right) {
      try {
        peer.authorize(`${path}/${call}`, right);
      } catch (error) {
        if (isAdministrative(call, right)) audit(call, error);
        throw error;
      }
    },
  };
}
