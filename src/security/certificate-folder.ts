/**
 * A folder of certificates: `ca.crt`, `node.crt` and `node.key` (or `client.crt`, `client.key`),
 * and `revoked`. It is reread every few seconds, so certificates are replaced without a restart,
 * whether files are copied, renamed, or symlinked as in a Kubernetes secret.
 *
 * Invariants:
 * - The certificates in use were valid when they were read. Broken files change nothing and are
 *   reported.
 * - New revocations count at once, even while another file of the folder is broken.
 */
import type { X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { decodeFileText, isThemisError, messageOf, ThemisError } from '../base/index.js';
import { limits } from '../config/index.js';
import type { BackgroundFiles, Clock, TimerHandle, Timers } from '../io/index.js';
import { type CertificateIdentity, identityOf, identityText } from './identity.js';
import { type Material, type PemFile, readMaterial } from './material.js';
import { RevokedList } from './revoked-list.js';

export interface CertificateFolderOptions {
  readonly path: string;
  /** Whose certificate this process presents: `node.crt` or `client.crt`. */
  readonly kind: CertificateIdentity['kind'];
  readonly files: BackgroundFiles;
  readonly clock: Clock;
  readonly timers: Timers;
}

type MaterialPart = 'ca' | 'certificate' | 'key';

export class CertificateFolder {
  readonly #options: CertificateFolderOptions;
  readonly #revoked: RevokedList;
  readonly #listeners = new Set<() => void>();
  readonly #timer: TimerHandle;
  #material: Material;
  /** The node that the certificate must name, once this process has a node number. */
  #nodeNumber: number | null = null;
  /** Files that were refused once; files that are replaced one by one do not match for a moment. */
  #refusedOnce: string | null = null;
  #failure: ThemisError | null = null;
  #reading: Promise<void> | null = null;

  /** Throws THEMIS_CERTIFICATE_INVALID, which names the file and what to do. */
  static async open(options: CertificateFolderOptions): Promise<CertificateFolder> {
    const revoked = new RevokedList();
    await updateRevoked(options, revoked);
    const material = readMaterial(await readParts(options), options.kind, options.clock.wallMs());
    return new CertificateFolder(options, revoked, material);
  }

  private constructor(options: CertificateFolderOptions, revoked: RevokedList, material: Material) {
    this.#options = options;
    this.#revoked = revoked;
    this.#material = material;
    this.#check(material);
    this.#timer = options.timers.every(limits.certificatePollMs, () => void this.refresh());
  }

  /** The same object until certificates are replaced. */
  get material(): Material {
    return this.#material;
  }

  /**
   * From now on the certificate must name this node. Throws THEMIS_CERTIFICATE_INVALID when the one
   * in use does not.
   */
  requireNode(number: number): void {
    const before = this.#nodeNumber;
    this.#nodeNumber = number;
    try {
      this.#check(this.#material);
    } catch (error) {
      this.#nodeNumber = before;
      throw error;
    }
  }

  /**
   * Identifies a peer by a certificate that TLS has verified. Throws THEMIS_UNAUTHENTICATED if it
   * is revoked, has no identity, or belongs to another cluster.
   */
  identify(certificate: X509Certificate): CertificateIdentity {
    const serial = certificate.serialNumber;
    if (this.isRevoked(serial)) throw unauthenticated(`Certificate ${serial} is revoked`);
    const identity = identityOf(certificate);
    if (identity === null) throw unauthenticated(`Certificate ${serial} names no node or client`);
    const { cluster } = this.#material.identity;
    if (identity.cluster === cluster) return identity;
    throw unauthenticated(`The certificate of ${identityText(identity)} is not of ${cluster}`);
  }

  isRevoked(serial: string): boolean {
    return this.#revoked.has(serial);
  }

  /** Calls back after certificates or revocations changed; returns a function that unsubscribes. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Until the certificate in use, or a CA above it, expires; negative after that. */
  expirySeconds(): number {
    return (this.#material.expiresMs - this.#options.clock.wallMs()) / 1000;
  }

  /** Problems that need an operator, as sentences. */
  findings(): string[] {
    const findings: string[] = [];
    if (this.#failure !== null) {
      findings.push(`${this.#failure.message} The files read before stay in use.`);
    }
    const seconds = this.expirySeconds();
    const path = this.#pathOf('certificate');
    if (seconds <= 0) findings.push(`${path} has expired; issue it again.`);
    else if (seconds * 1000 <= limits.certificateWarningMs) {
      const hours = Math.floor(seconds / 3600);
      const left = hours < 48 ? `${hours} hours` : `${Math.floor(hours / 24)} days`;
      findings.push(`${path} expires in ${left}; issue it again.`);
    }
    return findings;
  }

  /** Reads the files now instead of at the next poll. */
  refresh(): Promise<void> {
    this.#reading ??= this.#read().finally(() => {
      this.#reading = null;
    });
    return this.#reading;
  }

  close(): void {
    this.#timer.cancel();
    this.#listeners.clear();
  }

  async #read(): Promise<void> {
    let isChanged = false;
    let failure: ThemisError | null = null;
    for (const step of [() => updateRevoked(this.#options, this.#revoked), () => this.#replace()]) {
      try {
        isChanged = (await step()) || isChanged;
      } catch (error) {
        failure ??= asFailure(error, this.#options.path);
      }
    }
    this.#failure = failure;
    if (isChanged) for (const listener of this.#listeners) listener();
  }

  async #replace(): Promise<boolean> {
    const parts = await readParts(this.#options);
    const { ca, certificate, key } = this.#material;
    const isSame =
      parts.ca.text === ca && parts.certificate.text === certificate && parts.key.text === key;
    try {
      const { kind, clock } = this.#options;
      const material = isSame ? this.#material : readMaterial(parts, kind, clock.wallMs());
      this.#check(material);
      this.#material = material;
      this.#refusedOnce = null;
      return !isSame;
    } catch (error) {
      const texts = parts.ca.text + parts.certificate.text + parts.key.text;
      const isSettled = isSame || texts === this.#refusedOnce;
      this.#refusedOnce = texts;
      if (isSettled) throw error;
      return false;
    }
  }

  /** Checks that a valid certificate may also be used by this process. */
  #check({ identity, serial }: Material): void {
    const path = this.#pathOf('certificate');
    const { cluster } = this.#material.identity;
    if (this.#revoked.has(serial)) throw invalid(`${path} is revoked; issue another`);
    if (identity.cluster !== cluster) {
      throw invalid(`${path} is of the cluster ${identity.cluster}, not ${cluster}; issue another`);
    }
    if (this.#nodeNumber === null) return;
    if (identity.kind === 'node' && identity.numbers.has(this.#nodeNumber)) return;
    const uri = `urn:themis:node:${cluster}:${this.#nodeNumber}`;
    throw invalid(`${path} does not name this node; issue one with the URI ${uri}`);
  }

  #pathOf(part: MaterialPart): string {
    return pathOf(this.#options, part);
  }
}

function pathOf({ path, kind }: CertificateFolderOptions, part: MaterialPart): string {
  if (part === 'ca') return join(path, 'ca.crt');
  return join(path, part === 'key' ? `${kind}.key` : `${kind}.crt`);
}

async function readParts(
  options: CertificateFolderOptions,
): Promise<Readonly<Record<MaterialPart, PemFile>>> {
  const read = async (part: MaterialPart): Promise<PemFile> => {
    const path = pathOf(options, part);
    const text = await readText(options.files, path);
    if (text === null) throw invalid(`${path} is missing; "themis cert" issues certificates`);
    return { path, text };
  };
  return { ca: await read('ca'), certificate: await read('certificate'), key: await read('key') };
}

async function updateRevoked(
  { path, files }: CertificateFolderOptions,
  revoked: RevokedList,
): Promise<boolean> {
  const file = join(path, 'revoked');
  return revoked.update(file, await readText(files, file));
}

async function readText(files: BackgroundFiles, path: string): Promise<string | null> {
  try {
    const bytes = await files.read(path, limits.certificateFileBytesMax);
    return bytes === null ? null : decodeFileText(bytes);
  } catch (error) {
    throw invalid(`${path} cannot be read (${messageOf(error)}); correct that`, error);
  }
}

function asFailure(error: unknown, path: string): ThemisError {
  if (isThemisError(error)) return error;
  return invalid(`${path} cannot be used (${messageOf(error)})`, error);
}

function invalid(why: string, cause?: unknown): ThemisError {
  return new ThemisError('THEMIS_CERTIFICATE_INVALID', `${why}.`, cause);
}

function unauthenticated(why: string): ThemisError {
  return new ThemisError('THEMIS_UNAUTHENTICATED', `${why}; issue another with "themis cert".`);
}
