/** Certificates for tests, and a folder of them in memory. */
import { X509Certificate } from 'node:crypto';
import {
  CertificateFolder,
  type CertificateIdentity,
  type Role,
  urisOf,
} from '../../../src/network/security/index.ts';
import { backgroundFilesOver, nodeClock } from '../../../src/runtime/io/index.ts';
import {
  type CertificateRequest,
  type Issued,
  issueCertificate,
} from '../../../src/tools/cli/cert/issue-certificate.ts';
import { writeText } from '../../../src/tools/cli/object/target-file.ts';
import { ManualClock, MemoryFileSystem, memoryTimers } from '../../doubles/index.ts';

export const dayMs = 24 * 60 * 60 * 1000;
/** The machine's time: TLS knows no other. */
export const nowMs = Math.floor(nodeClock().wallMs() / 1000) * 1000;

type Changes = Partial<CertificateRequest>;

const valid = { hosts: ['127.0.0.1'], startMs: nowMs - dayMs, endMs: nowMs + 30 * dayMs };

export function issueAuthority(changes: Changes = {}, issuer: Issued | null = null): Issued {
  const request = { ...valid, name: 'CA', use: 'authority', uris: [] } as const;
  return issueCertificate({ ...request, ...changes }, issuer);
}

export const authority = issueAuthority();

export function issueFor(
  identity: CertificateIdentity,
  changes: Changes = {},
  issuer = authority,
): Issued {
  const request = { ...valid, name: 'test', use: identity.kind, uris: urisOf(identity) };
  return issueCertificate({ ...request, ...changes }, issuer);
}

/** A certificate with these names; its common name must never count. */
export function certificateWith(uris: readonly string[], hosts: readonly string[] = []) {
  const request = { ...valid, name: 'urn:themis:node:shop:1', use: 'client', uris, hosts } as const;
  return new X509Certificate(issueCertificate(request, authority).certificate);
}

export function node(...numbers: number[]): CertificateIdentity {
  return { kind: 'node', cluster: 'shop', numbers: new Set(numbers) };
}

export function client(name: string, ...roles: Role[]): CertificateIdentity {
  return { kind: 'client', cluster: 'shop', name, roles: new Set(roles) };
}

/** A folder `/certs` with a certificate, by default for node 1, whose files a test replaces. */
export class TestFolder {
  readonly files = new MemoryFileSystem();
  readonly clock = new ManualClock(0, nowMs);
  readonly #kind: CertificateIdentity['kind'];

  constructor(kind: CertificateIdentity['kind'] = 'node', issued = issueFor(node(1))) {
    this.#kind = kind;
    this.files.makeDirectory('/certs');
    this.write({ 'ca.crt': authority.certificate });
    this.issue(issued);
  }

  issue({ certificate, key }: Issued): void {
    this.write({ [`${this.#kind}.crt`]: certificate, [`${this.#kind}.key`]: key });
  }

  write(texts: Readonly<Record<string, string>>): void {
    for (const [name, text] of Object.entries(texts)) {
      writeText(this.files, `/certs/${name}`, text);
    }
  }

  open(clientExpires = (_sentence: string): void => undefined): Promise<CertificateFolder> {
    const { clock } = this;
    const kind = this.#kind;
    const files = backgroundFilesOver(this.files);
    const timers = memoryTimers(clock);
    return CertificateFolder.open({ path: '/certs', kind, files, clock, timers, clientExpires });
  }
}
