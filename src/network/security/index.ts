/**
 * security: certificates of this process, identities of its peers, and access rights.
 *
 * Invariants:
 * - Nothing fails open: an unreadable file, an unknown name or method is a refusal.
 * - An identity comes from the names in a certificate that TLS has verified, and from nothing else.
 * - Certificates and revocations change while connections are open; broken files are never adopted.
 *
 * May import: base, config, io, telemetry.
 */
export { type AuditEntry, AuditLog } from './audit-log.ts';
export { Authorities, type Chain, endOf, isRoot } from './authorities.ts';
export { CertificateFolder } from './certificate-folder.ts';
export { defineCertificateGauges } from './certificate-gauges.ts';
export { Confinement, lackingText } from './confinement.ts';
export {
  type CertificateIdentity,
  identityIn,
  identityOf,
  identityText,
  type Role,
  roles,
  subjectNamesOf,
  sublevelPattern,
  sublevelsMax,
  sublevelsText,
  urisOf,
} from './identity.ts';
export { type HolderKind, tlsContextOf } from './material.ts';
export type { PeerLost } from './peer-watch.ts';
export { certificatesIn } from './pem-file.ts';
export { keyEntryOf, revocationIn, revokedTooLong } from './revoked-list.ts';
export { hasRight, isAdministrative, type Right, rolesIn } from './rights.ts';
