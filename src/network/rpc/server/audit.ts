/** Writes administrative calls to the audit log, and all calls that are refused for their role. */

import { malformed } from '../../../runtime/base/index.ts';
import {
  type AuditLog,
  Confinement,
  identityIn,
  identityText,
  isAdministrative,
} from '../../security/index.ts';
import type { SessionGuard } from '../../session/index.ts';
import { statusOf } from '../error-status.ts';
import { rightOf } from '../method-rights.ts';
import { peerText } from '../server-stream.ts';
import { statusCodes, statusNameOf } from '../status-codes.ts';
import type { Interceptor } from './call-runner.ts';
import type { ServerCall } from './server-call.ts';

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

/**
 * Checks calls inside a session, and writes them to the audit log by the same rule. Throws
 * THEMIS_PERMISSION_DENIED unless a caller that relays for a client is a node.
 */
export function sessionGuard(call: ServerCall, log: AuditLog): SessionGuard {
  const { path, peer } = call;
  const confinement = relayedClient(call) ?? peer.confinement;
  const name = confinement ? identityText(confinement.identity) : peer.name;
  const entryOf = (call: string, code: number) => {
    const what = `${path}/${call}`;
    return { who: name ?? 'unknown', from: peer.address, what, outcome: statusNameOf(code) };
  };
  const refused = (call: string) => log.recordRefusal(entryOf(call, statusCodes.PERMISSION_DENIED));
  return {
    caller: peerText({ name, address: peer.address }),
    ...(confinement && { confined: { confinement, refused } }),
    audit: (call, error) => log.record(entryOf(call, error === null ? 0 : statusOf(error).code)),
    client: peer.share.client,
    authorize(call, right) {
      try {
        peer.authorize(`${path}/${call}`, confinement ? 'peer' : right);
        if (confinement && right !== 'peer') confinement.requireRoles(`the call ${call}`, right);
      } catch (error) {
        const entry = entryOf(call, statusOf(error).code);
        if (isAdministrative(right)) log.record(entry);
        // A call without a right is one of a later release, which no role would allow.
        else if (right !== null) log.recordRefusal(entry);
        throw error;
      }
    },
  };
}

function relayedClient({ path, peer, relayed }: ServerCall): Confinement | null {
  if (relayed === undefined) return null;
  peer.authorize(`${path}/relayed`, 'node');
  const identity = identityIn(relayed.split(' '));
  const confinement = identity && Confinement.of(identity);
  if (confinement === null) throw malformed('The relayed client is not a confined one.');
  return confinement;
}
