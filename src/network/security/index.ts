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
export { type AuditEntry, AuditLog } from './audit-log.js';
export { Authorities, type Chain, endOf, isRoot } from './authorities.js';
export { CertificateFolder } from './certificate-folder.js';
export { defineCertificateGauges } from './certificate-gauges.js';
export { Confinement, lackingText } from './confinement.js';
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
} from './identity.js';
export { type HolderKind, tlsContextOf } from './material.js';
export type { PeerLost } from './peer-watch.js';
export { certificatesIn } from './pem-file.js';
export { keyEntryOf, revocationIn, revokedTooLong } from './revoked-list.js';
export { hasRight, isAdministrative, type Right, rolesIn } from './rights.js';
