/** Warnings of certificates that expire soon, each with the file that holds it. */
import type { X509Certificate } from 'node:crypto';
import { limits } from '../../runtime/config/index.ts';
import { type Authorities, type Chain, endOf, startOf, subjectText } from './authorities.ts';

export const renewalAdvice = 'put the renewed CA into that file, or change to another CA';

/**
 * Whether the warning is due: in the last twentieth of the validity, within the limits. It never
 * begins before the last quarter, because cert-manager, SPIRE and step-ca renew when a third or
 * more is left.
 */
export function isExpiring(certificate: X509Certificate, nowMs: number): boolean {
  const validMs = endOf(certificate) - startOf(certificate);
  const wantedMs = Math.max(validMs / 20, limits.certificateWarningMsMin);
  const warningMs = Math.min(wantedMs, limits.certificateWarningMsMax, validMs / 4);
  return endOf(certificate) - nowMs <= warningMs;
}

export function expiryText(certificate: X509Certificate, nowMs: number): string {
  const leftMs = endOf(certificate) - nowMs;
  return leftMs <= 0 ? 'has expired' : `expires in ${timeLeft(leftMs)}`;
}

/**
 * Covers this process's chain, and the CAs of `ca.crt` that connected peers use. No known
 * certificate depends on the other CAs.
 */
export function expiryFindings(
  own: { readonly path: string; readonly chain: Chain; readonly listed: Chain },
  peers: readonly Chain[],
  authorities: Authorities,
  nowMs: number,
): string[] {
  const isDue = (one: X509Certificate): boolean => isExpiring(one, nowMs);
  const when = (one: X509Certificate): string => expiryText(one, nowMs);
  const [certificate, ...issuers] = own.chain;
  const ofPeers = authorities.certificates.filter((one) => {
    return isDue(one) && peers.some((chain) => chain.includes(one));
  });
  const ofIssuers = [...issuers.filter(isDue), ...ofPeers].map((one) => {
    const path = own.listed.includes(one) ? own.path : authorities.file.path;
    return `The CA ${subjectText(one)} in ${path} ${when(one)}; ${renewalAdvice}.`;
  });
  const ofOwn = isDue(certificate) ? [`${own.path} ${when(certificate)}; issue it again.`] : [];
  return [...ofOwn, ...new Set(ofIssuers)];
}

/** Rounded coarsely, because each change of the text is logged as a new event. */
function timeLeft(ms: number): string {
  const hours = Math.floor(ms / 3_600_000);
  if (hours >= 48) return `${Math.floor(hours / 24)} days`;
  return hours >= 2 ? `${hours} hours` : `less than ${hours === 0 ? 'an hour' : 'two hours'}`;
}
