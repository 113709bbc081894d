/** The names of the files in a folder of certificates, and how they are read. */
import { join } from 'node:path';
import { codeOf, decodeFileText, MiB } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { BackgroundFiles } from '../../runtime/io/index.ts';
import type { HolderKind, MaterialFiles, OwnFiles } from './material.ts';
import { invalidFile, type TextFile, unreadableFile } from './pem-file.ts';
import { type RevokedFile, revokedTooLong } from './revoked-list.ts';

export interface CertificateSource {
  readonly path: string;
  /** This process presents the certificate of this kind of holder. */
  readonly kind: HolderKind;
  readonly files: Pick<BackgroundFiles, 'read'>;
}

/** File names without extension; the first with a `.crt` is used. Kubernetes secrets use `tls`. */
const stems: Readonly<Record<HolderKind, readonly [string, ...string[]]>> = {
  node: ['node', 'tls'],
  client: ['client', 'tls'],
  any: ['client', 'node', 'tls'],
};

export async function readAllFiles(place: CertificateSource): Promise<MaterialFiles> {
  const trusted = { ca: await readCa(place), identities: await readIdentities(place) };
  return { ...trusted, ...(await readOwnFiles(place)) };
}

export function readCa(place: CertificateSource): Promise<TextFile> {
  return requiredFile(place, 'ca.crt');
}

export async function readIdentities(place: CertificateSource): Promise<TextFile> {
  const file = await optionalFile(place, 'identities');
  return file ?? { path: join(place.path, 'identities'), text: '' };
}

export async function readOwnFiles(place: CertificateSource): Promise<OwnFiles> {
  for (const stem of stems[place.kind]) {
    const certificate = await optionalFile(place, `${stem}.crt`);
    if (certificate !== null) return { certificate, key: await requiredFile(place, `${stem}.key`) };
  }
  throw missing(place, `${stems[place.kind][0]}.crt`);
}

/** Null if the file does not exist. Throws THEMIS_CERTIFICATE_INVALID if it cannot be read. */
async function optionalFile(place: CertificateSource, name: string): Promise<TextFile | null> {
  const path = join(place.path, name);
  const bytesMax = limits.certificateFileBytesMax;
  const tooLong = `is longer than ${bytesMax / MiB} MiB, which is the limit; shorten it`;
  const bytes = await bytesOf(place, path, bytesMax, tooLong);
  // Detect DER by the start of an ASN.1 sequence with a long length, which no text has.
  if (bytes?.[0] === 0x30 && (bytes[1] === 0x81 || bytes[1] === 0x82)) {
    const command = name.endsWith('.key') ? 'pkey' : 'x509';
    throw invalidFile({ path }, `is in DER; convert it to PEM (openssl ${command} -inform der)`);
  }
  try {
    return bytes === null ? null : { path, text: decodeFileText(bytes) };
  } catch (error) {
    throw unreadableFile(path, error);
  }
}

/** Throws THEMIS_CERTIFICATE_INVALID if the file cannot be read. */
export async function readRevoked(place: CertificateSource): Promise<RevokedFile> {
  const path = join(place.path, 'revoked');
  return { path, bytes: await bytesOf(place, path, limits.revokedFileBytesMax, revokedTooLong) };
}

async function bytesOf(place: CertificateSource, path: string, bytesMax: number, tooLong: string) {
  try {
    return await place.files.read(path, bytesMax);
  } catch (error) {
    if (codeOf(error) === 'EFBIG') throw invalidFile({ path }, tooLong, error);
    throw unreadableFile(path, error);
  }
}

async function requiredFile(place: CertificateSource, name: string): Promise<TextFile> {
  const file = await optionalFile(place, name);
  if (file === null) throw missing(place, name);
  return file;
}

function missing(place: CertificateSource, name: string): Error {
  const path = join(place.path, name);
  return invalidFile({ path }, 'is missing; "themis cert" issues certificates');
}
