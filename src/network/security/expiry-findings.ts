/** Warnings of certificates that expire soon, each with the file that holds it. */
import type { X509Certificate } from 'node:crypto';
import { limits } from '../../runtime/config/index.js';
import { type Authorities, type Chain, endOf, subjectText } from './authorities.js';

export const renewalAdvice = 'put the renewed CA into that file, or change to another CA';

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
  const isDue = (one: X509Certificate): boolean =>
    endOf(one) - nowMs <= limits.certificateWarningMs;
  const when = (one: X509Certificate): string =>
    endOf(one) <= nowMs ? 'has expired' : `expires in ${timeLeft(endOf(one) - nowMs)}`;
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
