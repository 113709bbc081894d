/** themis cert init and issue. */
import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { must, ThemisError } from '../../../base/index.js';
import {
  type CertificateIdentity,
  identityOf,
  identityText,
  type Role,
  roles,
  urisOf,
} from '../../../security/index.js';
import { absolute } from '../common/absolute.js';
import type { Answer, CommandContext } from '../common/command.js';
import {
  certsFolder,
  clusterOf,
  readAuthority,
  readText,
  revokedHeader,
  writeFiles,
} from './certificate-files.js';
import { type Issued, issueCertificate } from './issue-certificate.js';

const nodes = [1, 2, 3, 4, 5, 6, 7, 8, 9];
const clientName = 'admin';

export async function init(context: CommandContext): Promise<Answer> {
  const folder = certsFolder(context);
  const cluster = must(context.settings.text('cluster'), '--cluster has a default');
  const authority = issueAuthority(context, cluster);
  const client = { kind: 'client', cluster, name: clientName, roles: new Set(roles) } as const;
  const files = {
    ...issueFiles(context, { kind: 'node', cluster, numbers: new Set(nodes) }, authority),
    ...issueFiles(context, client, authority),
    'ca.crt': authority.certificate,
    'ca.key': authority.key,
    revoked: revokedHeader,
  };
  writeFiles(context, folder, files);
  const names = Object.keys(files).sort();
  const text = `Wrote ${names.join(', ')} to ${folder}.\nKeep ca.key secret: it issues certificates.`;
  return { value: { folder, files: names }, text };
}

/** Nodes that one certificate may name. */
const numbersMax = 100;

export async function issue(context: CommandContext): Promise<Answer> {
  const { settings, environment } = context;
  const { fileSystem } = environment;
  const source = certsFolder(context);
  const out = settings.text('out');
  const folder = out === null ? source : absolute(context, out);
  const authority = readAuthority(fileSystem, source);
  const own = issueFiles(context, identityIn(context, clusterOf(context, source)), authority);
  const revoked = readText(fileSystem, join(source, 'revoked')) ?? revokedHeader;
  const shared = folder === source ? {} : { 'ca.crt': authority.certificate, revoked };
  const files = { ...own, ...shared };
  writeFiles(context, folder, files);
  const names = Object.keys(files).sort();
  return { value: { folder, files: names }, text: `Wrote ${names.join(', ')} to ${folder}.` };
}

function identityIn({ words, settings }: CommandContext, cluster: string): CertificateIdentity {
  const [kind, name = ''] = words;
  if (kind === 'node') return { kind, cluster, numbers: new Set(numbersIn(name)) };
  const given = must(settings.text('roles'), '--roles has a default').split(',');
  return { kind: 'client', cluster, name, roles: new Set(given.map(roleOf)) };
}

function roleOf(text: string): Role {
  const role = roles.find((one) => one === text.trim());
  if (role !== undefined) return role;
  throw new ThemisError('THEMIS_USAGE', `--roles: "${text}" is none of ${roles.join(', ')}`);
}

/** `4`, `1,3` or `1-9`. */
function numbersIn(text: string): number[] {
  const numbers = text.split(',').flatMap((part) => {
    const [, first, last = first] = /^([1-9]\d{0,8})(?:-([1-9]\d{0,8}))?$/.exec(part) ?? [];
    const count = Number(last) - Number(first) + 1;
    if (!(count >= 1 && count <= numbersMax)) return [Number.NaN];
    return Array.from({ length: count }, (_, index) => Number(first) + index);
  });
  if (numbers.length <= numbersMax && !numbers.includes(Number.NaN)) return numbers;
  const example = `give up to ${numbersMax} numbers, such as 4 or 1-9`;
  throw new ThemisError('THEMIS_USAGE', `"${text}" names no nodes; ${example}`);
}

const dayMs = 24 * 60 * 60 * 1000;
/** Clocks of other machines may be behind. */
const backdateMs = 5 * 60 * 1000;
const authorityDays = 397;
const hostPattern = /^(?=.{1,253}$)(?:\*\.)?[a-z0-9-]{1,63}(?:\.[a-z0-9-]{1,63})*$/i;

function issueAuthority(context: CommandContext, cluster: string): Issued {
  const nowMs = context.environment.clock.wallMs();
  const endMs = nowMs + authorityDays * dayMs;
  const name = `Themis CA of ${cluster}`;
  const use = 'authority';
  const startMs = nowMs - backdateMs;
  return issueCertificate({ name, use, uris: [], hosts: [], startMs, endMs }, null);
}

/** Files of the identity by name. Throws THEMIS_USAGE for one that no peer would accept. */
function issueFiles(
  { environment, settings }: CommandContext,
  identity: CertificateIdentity,
  authority: Issued,
): Readonly<Record<string, string>> {
  const { kind } = identity;
  const nowMs = environment.clock.wallMs();
  const days = must(settings.number('days'), '--days has a default');
  const authorityEndMs = Date.parse(new X509Certificate(authority.certificate).validTo);
  const request = {
    name: identityText(identity),
    use: kind,
    uris: urisOf(identity),
    hosts: kind === 'node' ? hostsIn(must(settings.text('hosts'), '--hosts has a default')) : [],
    startMs: nowMs - backdateMs,
    endMs: Math.min(nowMs + days * dayMs, authorityEndMs),
  };
  const { certificate, key } = issueCertificate(request, authority);
  if (identityOf(new X509Certificate(certificate)) === null) {
    const advice = 'use small letters, digits and hyphens, and numbers from 1 on';
    throw new ThemisError('THEMIS_USAGE', `"${request.name}" cannot be a name; ${advice}`);
  }
  return { [`${kind}.crt`]: certificate, [`${kind}.key`]: key };
}

function hostsIn(text: string): string[] {
  const hosts = text.split(',').map((host) => host.trim());
  const wrong = hosts.find((host) => isIP(host) === 0 && !hostPattern.test(host));
  if (wrong === undefined) return hosts;
  throw new ThemisError('THEMIS_USAGE', `--hosts: "${wrong}" is no host name and no address`);
}
