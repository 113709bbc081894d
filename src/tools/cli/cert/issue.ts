/** themis cert init and issue. */
import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { basename, join } from 'node:path';
import {
  CertificateFolder,
  type CertificateIdentity,
  identityOf,
  identityText,
  type Role,
  revocationIn,
  roles,
  subjectNamesOf,
  sublevelPattern,
  sublevelsMax,
  sublevelsText,
  urisOf,
} from '../../../network/security/index.ts';
import { messageOf, must, ThemisError, usageError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { type FileSystem, SystemError, unlessRefused } from '../../../runtime/io/index.ts';
import { type Answer, absolute, type CliContext } from '../common/command.ts';
import {
  certsFolder,
  checkAbsent,
  clusterOf,
  readCertificates,
  readText,
  revokedHeader,
  withLines,
  writeFiles,
} from './certificate-files.ts';
import { type Issued, issueCertificate } from './issue-certificate.ts';
import { readAuthority } from './read-authority.ts';

const nodes = [1, 2, 3, 4, 5, 6, 7, 8, 9];
const clientName = 'admin';

export async function init(context: CliContext): Promise<Answer> {
  const { fileSystem } = context.environment;
  const folder = certsFolder(context);
  const cluster = must(context.settings.text('cluster'), '--cluster has a default');
  const authority = issueAuthority(context, cluster);
  const node = { kind: 'node', cluster, numbers: new Set(nodes) } as const;
  const client = { kind: 'client', cluster, name: clientName, roles: new Set(roles) } as const;
  const files = {
    ...filesOf(node, issueFor(context, node, authority, folder)),
    ...filesOf(client, issueFor(context, client, authority, folder)),
    'ca.crt': authority.certificate,
    'ca.key': authority.key,
    revoked: readText(fileSystem, join(folder, 'revoked')) ?? revokedHeader,
  };
  checkAbsent(context, folder, Object.keys(files));
  writeFiles(fileSystem, folder, files);
  const names = Object.keys(files).sort();
  const text = `Wrote ${names.join(', ')} to ${folder}.\nKeep ca.key secret: it issues certificates.`;
  return { value: { folder, files: names }, text };
}

/** Maximum nodes that one certificate may name. */
const numbersMax = 100;

export async function issue(context: CliContext): Promise<Answer> {
  const { settings, environment } = context;
  const { fileSystem } = environment;
  const source = certsFolder(context);
  const out = settings.text('out');
  const folder = out === null ? source : absolute(context, out);
  const identity = identityIn(context, clusterOf(context, [source, folder]));
  checkStaysConfined(context, folder, identity);
  const authority = readAuthority(context, source);
  const { certificate, key } = issueFor(context, identity, authority, folder);
  const own = filesOf(identity, { certificate: certificate + authority.intermediates, key });
  checkAbsent(context, folder, Object.keys(own));
  const shared = folder === source ? {} : sharedFiles(fileSystem, source, folder);
  // Write the CA files first: a running process refuses a certificate whose CA it lacks.
  const files = { ...shared, ...own };
  await checkUsable(context, folder, identity.kind, files);
  writeFiles(fileSystem, folder, files);
  const names = Object.keys(files).sort();
  return { value: { folder, files: names }, text: `Wrote ${names.join(', ')} to ${folder}.` };
}

function identityIn({ words, settings }: CliContext, cluster: string): CertificateIdentity {
  const [kind, name = ''] = words;
  const confining = settings.text('sublevel');
  if (kind === 'node') {
    if (confining !== null) throw usageError('--sublevel confines a client, and no node');
    return { kind, cluster, numbers: new Set(numbersIn(name)) };
  }
  const given = must(settings.text('roles'), '--roles has a default').split(',');
  const held = given.map((text) => roleOf('--roles', text));
  if (confining === null) return { kind: 'client', cluster, name, roles: new Set(held) };
  return {
    kind: 'client',
    cluster,
    name,
    roles: new Set(),
    sublevels: sublevelsIn(confining, held),
  };
}

function roleOf(flag: string, text: string): Role {
  const role = roles.find((one) => one === text.trim());
  if (role !== undefined) return role;
  throw usageError(`${flag}: "${text}" is none of ${roles.join(', ')}`);
}

/** `shop,catalog=read`. A sublevel without roles of its own has those of `--roles`. */
function sublevelsIn(text: string, fallback: readonly Role[]): Map<string, Set<Role>> {
  const sublevels = new Map<string, Set<Role>>();
  for (const part of text.split(',')) {
    const [name = '', own] = part.split(/=(.*)/s);
    if (!sublevelPattern.test(name)) {
      const advice = 'use letters, digits, ".", "_" and "-", and "/" between nested sublevels';
      throw usageError(`--sublevel: "${name}" cannot be the name of a sublevel here; ${advice}`);
    }
    if (sublevels.has(name)) throw usageError(`--sublevel names ${name} twice`);
    const held = own?.split('+').map((role) => roleOf('--sublevel', role)) ?? fallback;
    if ([...held, ...fallback].includes('admin')) {
      throw usageError('The role admin holds for the whole cluster, and cannot have --sublevel');
    }
    sublevels.set(name, new Set(held));
  }
  if (sublevels.size <= sublevelsMax) return sublevels;
  throw usageError(`--sublevel: a client has ${sublevelsMax} sublevels at most`);
}

/** A renewal that omits `--sublevel` must not give the client all keys. */
function checkStaysConfined(
  { environment, settings }: CliContext,
  folder: string,
  identity: CertificateIdentity,
): void {
  if (identity.kind === 'node' || settings.text('sublevel') !== null) return;
  const file = join(folder, 'client.crt');
  const former = formerCertificate(environment.fileSystem, file);
  const sublevels = sublevelsText((former && identityOf(former)) ?? identity);
  if (sublevels === '') return;
  const advice = 'repeat --sublevel, or delete the file to issue a certificate for all keys';
  throw usageError(`${file} is confined to the sublevels ${sublevels}; ${advice}`);
}

/** Undefined for a file that is missing or broken. */
function formerCertificate(fileSystem: FileSystem, file: string): X509Certificate | undefined {
  return unlessRefused(() => readCertificates(fileSystem, file), 'THEMIS_CERTIFICATE_INVALID')?.[0];
}

/** `4`, `1,3` or `1-9`. */
function numbersIn(text: string): number[] {
  const numbers = text.split(',').flatMap((part) => {
    const [, first, last = first] = /^([1-9]\d{0,8})(?:-([1-9]\d{0,8}))?$/.exec(part) ?? [];
    const count = Number(last) - Number(first) + 1;
    if (!(count >= 1 && count <= numbersMax && Number(last) <= limits.nodeNumberMax))
      return [Number.NaN];
    return Array.from({ length: count }, (_, index) => Number(first) + index);
  });
  if (numbers.length <= numbersMax && !numbers.includes(Number.NaN)) return numbers;
  const example = `give up to ${numbersMax} numbers from 1 to ${limits.nodeNumberMax}, such as 4 or 1-9`;
  throw usageError(`"${text}" names no nodes; ${example}`);
}

const dayMs = 24 * 60 * 60 * 1000;
/** Clocks of other machines may be behind. */
const backdateMs = 5 * 60 * 1000;
const authorityDays = 397;
const hostPattern = /^(?=.{1,253}$)(?:\*\.)?[a-z0-9-]{1,63}(?:\.[a-z0-9-]{1,63})*$/i;

function issueAuthority(context: CliContext, cluster: string): Issued {
  const nowMs = context.environment.clock.wallMs();
  const endMs = nowMs + authorityDays * dayMs;
  const name = `Themis CA of ${cluster}`;
  const use = 'authority';
  const startMs = nowMs - backdateMs;
  return issueCertificate({ name, use, uris: [], hosts: [], startMs, endMs }, null);
}

/** Throws THEMIS_USAGE for an identity that no peer would accept. */
function issueFor(
  context: CliContext,
  identity: CertificateIdentity,
  authority: Issued,
  folder: string,
): Issued {
  const { environment, settings } = context;
  const { kind } = identity;
  const nowMs = environment.clock.wallMs();
  const days = must(settings.number('days'), '--days has a default');
  const authorityEndMs = Date.parse(new X509Certificate(authority.certificate).validTo);
  const request = {
    name: identityText(identity),
    use: kind,
    uris: urisOf(identity),
    hosts: kind === 'node' ? hostsOf(context, folder) : [],
    startMs: nowMs - backdateMs,
    endMs: Math.min(nowMs + days * dayMs, authorityEndMs),
  };
  const { certificate, key } = issueCertificate(request, authority);
  if (identityOf(new X509Certificate(certificate)) === null) {
    const advice = 'use small letters, digits and hyphens, and numbers from 1 on';
    throw usageError(`"${request.name}" cannot be a name; ${advice}`);
  }
  return { certificate, key };
}

function filesOf({ kind }: CertificateIdentity, issued: Issued): Readonly<Record<string, string>> {
  return { [`${kind}.crt`]: issued.certificate, [`${kind}.key`]: issued.key };
}

/** Loads the folder as it would be with `written`, so that no unusable files are written. */
async function checkUsable(
  { environment }: CliContext,
  path: string,
  kind: CertificateIdentity['kind'],
  written: Readonly<Record<string, string>>,
): Promise<void> {
  const { fileSystem, clock, timers } = environment;
  const read = async (file: string, bytesMax: number): Promise<Uint8Array | null> => {
    const text = written[basename(file)] ?? readText(fileSystem, file);
    if (text === null) return null;
    if (Buffer.byteLength(text) > bytesMax) throw new SystemError('EFBIG', 'read', file);
    return Buffer.from(text);
  };
  try {
    (await CertificateFolder.open({ path, kind, files: { read }, clock, timers })).close();
  } catch (error) {
    const message = `Nothing was written, since the folder could not be used: ${messageOf(error)}`;
    throw new ThemisError('THEMIS_CERTIFICATE_INVALID', message, error);
  }
}

/** The hosts of `--hosts`, or else those of the certificate that is replaced. */
function hostsOf({ environment, settings }: CliContext, folder: string): string[] {
  const given = hostsIn(must(settings.text('hosts'), '--hosts has a default'));
  if (settings.source('hosts') !== 'default') return given;
  const former = formerCertificate(environment.fileSystem, join(folder, 'node.crt'));
  if (former === undefined) return given;
  const { hosts, addresses } = subjectNamesOf(former);
  return hosts.length + addresses.length > 0 ? [...hosts, ...addresses] : given;
}

function hostsIn(text: string): string[] {
  const hosts = text.split(',').map((host) => host.trim());
  const wrong = hosts.find((host) => isIP(host) === 0 && !hostPattern.test(host));
  if (wrong === undefined) return hosts;
  throw usageError(`--hosts: "${wrong}" is no host name and no address`);
}

/**
 * The files that the folder of a new certificate gets from the folder of its CA.
 *
 * Returns new contents by name, for files that change. CAs and revocations are added to those that
 * `target` has; its own `identities` stay as they are.
 */
function sharedFiles(
  fileSystem: FileSystem,
  source: string,
  target: string,
): Readonly<Record<string, string>> {
  const files: Record<string, string> = {};
  const update = (name: string, initial: string | null, added: (kept: string) => string[]) => {
    const kept = readText(fileSystem, join(target, name));
    const text = kept === null ? initial : withLines(kept, added(kept));
    if (text !== null && text !== kept) files[name] = text;
  };
  const given = (name: string): string | null => readText(fileSystem, join(source, name));
  update('ca.crt', given('ca.crt'), () => {
    const pemsIn = (folder: string) =>
      readCertificates(fileSystem, join(folder, 'ca.crt')).map(String);
    const trusted = new Set(pemsIn(target));
    return pemsIn(source).filter((pem) => !trusted.has(pem));
  });
  const revoked = given('revoked') ?? revokedHeader;
  update('revoked', revoked, (kept) => {
    const listed = new Set(kept.split('\n').map(revocationIn));
    // A malformed line is copied, so that the check of the folder refuses it.
    const isNew = (line: string): boolean => {
      const entry = revocationIn(line);
      return entry === null ? /^\s*[^\s#]/.test(line) : !listed.has(entry);
    };
    return revoked.split('\n').flatMap((line) => (isNew(line) ? [`${line}\n`] : []));
  });
  update('identities', given('identities'), () => []);
  return files;
}
