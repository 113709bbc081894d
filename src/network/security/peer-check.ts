/** Decides whether the certificates of a peer are acceptable now, and says why not. */
import type { X509Certificate } from 'node:crypto';
import { ThemisError } from '../../runtime/base/index.ts';
import { type Chain, endOf, issuerText, startOf, subjectText } from './authorities.ts';
import { type CertificateIdentity, identityText } from './identity.ts';
import type { Material, Trust } from './material.ts';
import type { RevokedList } from './revoked-list.ts';

export interface VerifiedPeer {
  readonly identity: CertificateIdentity;
  readonly chain: Chain;
  /** Milliseconds since 1970: the earliest expiry in its chain. */
  readonly expiresMs: number;
}

export interface PeerRules {
  readonly trust: Trust;
  readonly revoked: RevokedList;
  readonly own: Pick<Material, 'identity' | 'chain' | 'listed'>;
  readonly nowMs: number;
}

/** `presented`: the certificates of the handshake. Throws THEMIS_UNAUTHENTICATED. */
export function checkPeer(presented: Chain, rules: PeerRules): VerifiedPeer {
  const { trust, revoked, own, nowMs } = rules;
  const [certificate] = presented;
  const refusal = (why: string, advice = 'issue another with "themis cert"'): ThemisError => {
    const message = `Certificate ${certificate.serialNumber} ${why}; ${advice}.`;
    return new ThemisError('THEMIS_UNAUTHENTICATED', message);
  };
  const about = (link: X509Certificate, what: string): string =>
    link === certificate ? what : `depends on the CA ${subjectText(link)}, which ${what}`;
  // Like TLS, complete the peer's chain with this process's own intermediates.
  const chains = trust.authorities.chainsOf([...presented, ...own.chain.slice(1)], nowMs);
  const chain = chains.at(-1);
  if (chain === undefined) {
    const why = `is of ${issuerText(certificate)}, which does not lead to a CA in ca.crt`;
    throw refusal(why, 'issue another with a CA that is trusted');
  }
  // TLS may have accepted another chain than this one, so every presented CA counts.
  const known = [...trust.authorities.certificates, ...own.listed];
  const lost = revoked.firstIn([...chains.flat(), ...presented], known);
  if (lost !== undefined) throw refusal(about(lost, 'is revoked'));
  for (const link of chain) {
    if (endOf(link) <= nowMs) {
      const why = about(link, `expired on ${link.validTo}`);
      if (!trust.authorities.certificates.includes(link)) throw refusal(why);
      throw refusal(why, 'put the renewed CA into ca.crt on both sides, or change to another CA');
    }
    if (startOf(link) > nowMs) {
      throw refusal(about(link, `is not valid before ${link.validFrom}`), 'check the clocks');
    }
  }
  const identity = trust.identities.identityOf(certificate);
  if (identity === null) {
    const fault = trust.identities.faultOf(certificate);
    if (fault !== null) throw refusal(fault, 'issue another');
    const advice = 'issue another, or map its names to one party in "identities"';
    throw refusal('names no node or client, or several', advice);
  }
  if (identity.cluster !== own.identity.cluster) {
    throw refusal(`of ${identityText(identity)} is not of ${own.identity.cluster}`);
  }
  return { identity, chain, expiresMs: Math.min(...chain.map(endOf)) };
}
