/**
 * A folder of certificates (folder-files.ts). It is reread every few seconds, so certificates are
 * replaced without a restart, whether files are copied, renamed, or symlinked as in a Kubernetes
 * secret.
 *
 * Invariants:
 * - The certificate in use was valid when it was read. A broken file changes nothing and is
 *   reported.
 * - A broken file does not hold back the others: revocations count at once, and changes of the CAs,
 *   the identities, or the certificate with its key one poll later.
 * - The chain and the CAs for TLS are chosen again whenever a CA becomes valid or expires.
 */
import {
  isThemisError,
  messageOf,
  refuseSecretAsPath,
  type ThemisError,
} from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { TimerHandle, Timing } from '../../runtime/io/index.ts';
import { Authorities, type Chain, subjectText } from './authorities.ts';
import { ClientCertificates } from './client-certificates.ts';
import { expiryFindings } from './expiry-findings.ts';
import {
  type CertificateSource,
  readAllFiles,
  readCa,
  readIdentities,
  readOwnFiles,
  readRevoked,
} from './folder-files.ts';
import { identityText } from './identity.ts';
import { IdentityMap } from './identity-map.ts';
import { type Material, materialAt, readMaterial, readTrust, type Trust } from './material.ts';
import { checkPeer, type VerifiedPeer } from './peer-check.ts';
import { type PeerLost, PeerWatch } from './peer-watch.ts';
import { invalidFile } from './pem-file.ts';
import { RevokedList } from './revoked-list.ts';

export interface CertificateFolderOptions extends CertificateSource, Timing {
  /** Called once for each certificate of a connected client that expires soon. */
  readonly clientExpires?: (sentence: string) => void;
}

interface Adopted {
  readonly trust: Trust;
  readonly material: Material;
  /** The file contents behind `trust` and `material`; null if they come from different reads. */
  readonly contents: string | null;
}

/** Former versions of `ca.crt` that are kept, so that their peers learn why they are refused. */
const formerAuthoritiesMax = 4;

export class CertificateFolder {
  readonly #options: CertificateFolderOptions;
  readonly #revoked: RevokedList;
  readonly #listeners = new Set<() => void>();
  readonly #peers = new PeerWatch((presented) => this.identify(presented));
  readonly #clients = new ClientCertificates((sentence) => this.#options.clientExpires?.(sentence));
  readonly #timer: TimerHandle;
  /** Set while a CA becomes valid or expires before the next poll. */
  #dateTimer: TimerHandle | null = null;
  #isClosed = false;
  #adopted: Adopted;
  #formerAuthorities: readonly Authorities[] = [];
  /** The node that the certificate must name, once this process has a node number. */
  #nodeNumber: number | null = null;
  /** Why the last read failed. Reported only if it repeats: files may be replaced one by one. */
  #refusedOnce: string | null = null;
  #failures: ReadonlySet<string> = new Set();
  #reading: Promise<void> | null = null;

  /** Throws THEMIS_CERTIFICATE_INVALID, which names the file and what to do. */
  static async open(options: CertificateFolderOptions): Promise<CertificateFolder> {
    refuseSecretAsPath(options.path);
    const revoked = new RevokedList(options.timers);
    await revoked.update(await readRevoked(options));
    if (revoked.failure !== null) throw revoked.failure;
    const files = await readAllFiles(options);
    const trust = readTrust(files);
    const material = await readMaterial(files, trust, options.kind, options.clock.wallMs());
    const contents = JSON.stringify(files);
    return new CertificateFolder(options, revoked, { trust, material, contents });
  }

  private constructor(options: CertificateFolderOptions, revoked: RevokedList, adopted: Adopted) {
    this.#options = options;
    this.#revoked = revoked;
    this.#adopted = adopted;
    this.#check(adopted.material);
    this.#timer = options.timers.every(limits.certificatePollMs, () => {
      // Check before the read, so that a hung file system cannot keep expired peers connected.
      this.#followClock();
      this.#peers.checkExpired(options.clock.wallMs());
      this.#clients.check(options.clock.wallMs());
      void this.refresh();
    });
    this.#followClock();
  }

  /** The same object until certificates are replaced. */
  get material(): Material {
    return this.#adopted.material;
  }

  /**
   * From now on the certificate must name this node. Throws THEMIS_CERTIFICATE_INVALID when the one
   * in use does not.
   */
  requireNode(number: number): void {
    this.#check(this.material, number);
    this.#nodeNumber = number;
  }

  /**
   * Identifies a peer by the certificates of a handshake. Throws THEMIS_UNAUTHENTICATED with the
   * reason if they are not acceptable now. TLS must have verified them as well.
   */
  identify(presented: Chain): VerifiedPeer {
    const { trust, material: own } = this.#adopted;
    const nowMs = this.#options.clock.wallMs();
    return checkPeer(presented, { trust, revoked: this.#revoked, own, nowMs });
  }

  /**
   * As `identify`, and calls `lost` when the peer is no longer acceptable as the same identity,
   * until `release` is called. `host` tells processes with one identity apart.
   */
  admit(presented: Chain, lost: PeerLost, host = 'an unknown host') {
    const verified = this.identify(presented);
    const { identity } = verified;
    let { expiresMs } = verified;
    const unwatch = this.#peers.add(presented, verified, lost);
    const name = `${identityText(identity)} at ${host}`;
    const unlist =
      identity.kind === 'client'
        ? this.#clients.add(name, presented[0], this.#options.clock.wallMs())
        : null;
    return {
      identity,
      fingerprints: verified.chain.map(({ fingerprint256 }) => fingerprint256).join(),
      /** If the chain has expired, calls `lost` at once and throws THEMIS_UNAUTHENTICATED. */
      checkExpiry: () => {
        const nowMs = this.#options.clock.wallMs();
        if (nowMs < expiresMs) return;
        this.#peers.checkExpired(nowMs);
        expiresMs = this.identify(presented).expiresMs;
      },
      release: () => {
        unwatch();
        unlist?.();
      },
    };
  }

  /** Whether the certificates come from a CA that this process trusts, or trusted recently. */
  isKnown(presented: Chain): boolean {
    const nowMs = this.#options.clock.wallMs();
    const all = [this.#adopted.trust.authorities, ...this.#formerAuthorities];
    return all.some((authorities) => authorities.chainOf(presented, nowMs) !== null);
  }

  /** Calls back after certificates or revocations changed; returns a function that unsubscribes. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Seconds until the certificate in use, or a CA above it, expires; negative after that. */
  expirySeconds(): number {
    return (this.material.expiresMs - this.#options.clock.wallMs()) / 1000;
  }

  /** Problems that need an operator, as sentences. */
  findings(): string[] {
    const findings: string[] = [];
    const ofRevoked = this.#revoked.failure;
    if (ofRevoked) findings.push(`${ofRevoked.message} All entries that were read stay in use.`);
    for (const one of this.#failures) findings.push(`${one} The last good contents stay in use.`);
    const { authorities } = this.#adopted.trust;
    const { ambiguity } = this.material;
    if (ambiguity !== null) findings.push(`${authorities.file.path} ${ambiguity}.`);
    return [...findings, ...this.expiryFindings()];
  }

  /** The findings about certificates of this folder that expire soon. */
  expiryFindings(): string[] {
    const { trust, material } = this.#adopted;
    const nowMs = this.#options.clock.wallMs();
    return expiryFindings(material, this.#peers.chains(), trust.authorities, nowMs);
  }

  /** Not a finding: a client's certificate must not degrade the cluster. */
  countExpiringClients(): number {
    return this.#clients.countExpiring(this.#options.clock.wallMs());
  }

  /** Reads the files now instead of at the next poll. */
  refresh(): Promise<void> {
    this.#reading ??= this.#read().finally(() => {
      this.#reading = null;
    });
    return this.#reading;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer.cancel();
    this.#dateTimer?.cancel();
    this.#listeners.clear();
  }

  async #read(): Promise<void> {
    const failures: ThemisError[] = [];
    try {
      if (await this.#revoked.update(await readRevoked(this.#options))) this.#changed();
    } catch (error) {
      failures.push(asFailure(error, this.#options.path));
    }
    try {
      await this.#replace();
      this.#refusedOnce = null;
    } catch (error) {
      const refusal = asFailure(error, this.#options.path);
      if (refusal.message === this.#refusedOnce) {
        failures.push(refusal, ...(await this.#replaceEach()));
      }
      this.#refusedOnce = refusal.message;
    }
    this.#failures = new Set(failures.map(({ message }) => message));
    this.#followClock();
  }

  /** Chooses the chain and the CAs for TLS again when a CA becomes valid or expires. */
  #followClock(): void {
    if (this.#isClosed) return;
    const { clock, timers } = this.#options;
    const nowMs = clock.wallMs();
    const { trust, material } = this.#adopted;
    if (nowMs < material.sinceMs || nowMs >= material.untilMs) {
      this.#adopt({ ...this.#adopted, material: materialAt(material, trust.authorities, nowMs) });
    }
    this.#dateTimer?.cancel();
    const leftMs = Math.ceil(this.material.untilMs - nowMs);
    const isNear = leftMs <= limits.certificatePollMs;
    this.#dateTimer = isNear ? timers.after(leftMs, () => this.#followClock()) : null;
  }

  /** Adopts all files, or none. */
  async #replace(): Promise<void> {
    const { kind, clock } = this.#options;
    const files = await readAllFiles(this.#options);
    const contents = JSON.stringify(files);
    if (contents === this.#adopted.contents) {
      this.#check(this.material);
      return;
    }
    const trust = readTrust(files);
    const material = await readMaterial(files, trust, kind, clock.wallMs());
    this.#check(material);
    this.#adopt({ trust, material, contents });
  }

  /**
   * While the folder as a whole is refused, adopts `ca.crt`, `identities`, and the certificate with
   * its key, each by itself. Returns the refusals.
   */
  async #replaceEach(): Promise<ThemisError[]> {
    const place = this.#options;
    const refusals: ThemisError[] = [];
    const orLast = <T>(next: Promise<T>, last: T): Promise<T> => {
      return next.catch((error: unknown) => {
        refusals.push(asFailure(error, place.path));
        return last;
      });
    };
    const last = this.#adopted.trust;
    const ca = readCa(place).then((file) => new Authorities(file));
    const authorities = await orLast(ca, last.authorities);
    const map = readIdentities(place).then((file) => new IdentityMap(file));
    const identities = await orLast(map, last.identities);
    const trust = { authorities, identities };
    const renewed = await orLast(this.#renewed(trust), null);
    const isSameCa = authorities.file.text === last.authorities.file.text;
    if (renewed !== null || !isSameCa || identities.file.text !== last.identities.file.text) {
      const material = renewed ?? materialAt(this.material, authorities, place.clock.wallMs());
      this.#adopt({ trust, material, contents: null });
    }
    return refusals;
  }

  /** Reads the folder's certificate and key; null if that certificate is already in use. */
  async #renewed(trust: Trust): Promise<Material | null> {
    const { kind, clock } = this.#options;
    const files = await readOwnFiles(this.#options);
    const material = await readMaterial(files, trust, kind, clock.wallMs());
    this.#check(material);
    return String(material.listed) === String(this.material.listed) ? null : material;
  }

  #adopt(next: Adopted): void {
    if (next.trust.authorities.file.text !== this.#adopted.trust.authorities.file.text) {
      const former = [this.#adopted.trust.authorities, ...this.#formerAuthorities];
      this.#formerAuthorities = former.slice(0, formerAuthoritiesMax);
    }
    this.#adopted = next;
    this.#changed();
  }

  #changed(): void {
    for (const listener of this.#listeners) listener();
    this.#peers.checkAll();
  }

  /** Checks that a valid certificate may also be used by this process. */
  #check(material: Material, nodeNumber = this.#nodeNumber): void {
    const { identity, chain, issuers } = material;
    const { cluster } = this.material.identity;
    const lost = this.#revoked.firstIn([...chain, ...issuers], material.authorities);
    if (lost === chain[0]) throw invalidFile(material, 'is revoked; issue another');
    if (lost !== undefined) {
      const ca = `${subjectText(lost)}, whose key or serial number ${lost.serialNumber} is revoked`;
      const advice = chain.includes(lost)
        ? 'issue another with another CA'
        : 'remove that CA from this file and from ca.crt';
      throw invalidFile(material, `depends on the CA ${ca}; ${advice}`);
    }
    if (identity.cluster !== cluster) {
      const why = `is of the cluster ${identity.cluster}, not ${cluster}; issue another`;
      throw invalidFile(material, why);
    }
    if (nodeNumber === null) return;
    if (identity.kind === 'node' && identity.numbers.has(nodeNumber)) return;
    const uri = `urn:themis:node:${cluster}:${nodeNumber}`;
    throw invalidFile(material, `does not name this node; issue one with the URI ${uri}`);
  }
}

function asFailure(error: unknown, path: string): ThemisError {
  if (isThemisError(error)) return error;
  return invalidFile({ path }, `cannot be used (${messageOf(error)})`, error);
}
