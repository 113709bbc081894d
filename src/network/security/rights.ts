/** The right that a call needs, and the certificates that have it. Roles do not include each other. */
import type { CertificateIdentity, Role } from './identity.ts';

/** `peer`: every node and client of the cluster. `node`: nodes alone. Or all of these roles. */
export type Right = 'peer' | 'node' | readonly Role[];

/** Nodes have every right, since they work for clients that were checked. Nobody has null. */
export function hasRight(identity: CertificateIdentity, right: Right | null): boolean {
  if (right === null) return false;
  if (identity.kind === 'node' || right === 'peer') return true;
  return right !== 'node' && right.every((role) => identity.roles.has(role));
}

/** The roles that a client needs; empty when no role gives the right. */
export function rolesIn(right: Right | null): readonly Role[] {
  return typeof right === 'string' ? [] : (right ?? []);
}

/** Calls that change the cluster itself belong in the audit log. */
export function isAdministrative(right: Right | null): boolean {
  return rolesIn(right).includes('admin');
}
