/**
 * Identities of peers, from the URIs in a certificate's subject alternative names:
 *
 *   urn:themis:node:<cluster>:<number>    a node; one certificate may name several
 *   urn:themis:client:<cluster>:<name>    a client, and its roles:
 *   urn:themis:role:<read|write|admin>    for all keys, or else
 *   urn:themis:sublevel:<path>:<read|write>    for one sublevel: see confinement.ts
 *
 * A role would count for all keys, so a certificate with both forms names nobody. Nor does a
 * certificate with any other name of Themis, since that name may be meant to confine it.
 *
 * Common names and addresses never identify a peer; other names do if identity-map.ts maps them.
 */
import type { X509Certificate } from 'node:crypto';

export const roles = ['read', 'write', 'admin'] as const;
export type Role = (typeof roles)[number];

export type CertificateIdentity =
  | {
      readonly kind: 'node';
      readonly cluster: string;
      /** Nodes that the certificate is valid for. */
      readonly numbers: ReadonlySet<number>;
    }
  | {
      readonly kind: 'client';
      readonly cluster: string;
      readonly name: string;
      /** The roles for all keys; none for a confined client. */
      readonly roles: ReadonlySet<Role>;
      /** Present for a confined client: its roles by sublevel. */
      readonly sublevels?: ReadonlyMap<string, ReadonlySet<Role>>;
    };

/** Names of sublevels, with `/` between nested ones. */
export const sublevelPattern = /^(?=.{1,255}$)[\w.-]+(?:\/[\w.-]+)*$/;
/** Keeps the URIs of a client within the headers of a relay. */
export const sublevelsMax = 32;

/** Valid names of clusters and clients. */
const namePattern = /^[a-z0-9](?:[a-z0-9._-]{0,61}[a-z0-9])?$/;

/** One name as Node prints them: `URI:urn:a, DNS:b`; unusual values are quoted as in JSON. */
const subjectName = /(?:, |^)([A-Za-z][A-Za-z ]*):("(?:[^"\\]|\\["\\]|\\u[\da-f]{4})*"|[^,"]*)/y;
/** Also matches a URI of Themis that is misspelled, escaped, or joined to another name. */
const themisName = /urn(?::|%3a)themis|^\W*themis:(?!\/)|:sublevels?:/i;
const identityUri = /^urn:themis:(node|client):([^:]+):([^:]+)$/;
const rolePrefix = 'urn:themis:role:';
const sublevelPrefix = 'urn:themis:sublevel:';
const nodeNumber = /^[1-9][0-9]{0,8}$/;

/** Null for a certificate that names no node and no client, or more than one party. */
export function identityOf(certificate: X509Certificate): CertificateIdentity | null {
  return identityIn(subjectNamesOf(certificate).uris);
}

/** Whether the URI is meant to name a node, a client or a sublevel, even if it is malformed. */
export function isIdentityUri(uri: string): boolean {
  return themisName.test(uri) && rolesIn([uri]).size === 0;
}

/** Null for URIs that name no node and no client, more than one party, or have a fault. */
export function identityIn(uris: readonly string[]): CertificateIdentity | null {
  const party = partyIn(uris);
  if (party === null || uriFaultIn(uris) !== null) return null;
  const sublevels = sublevelsIn(uris);
  return party.kind === 'client' && sublevels.size > 0 ? { ...party, sublevels } : party;
}

/** Why these URIs give no rights, as the end of a sentence; null if they have no fault. */
export function uriFaultIn(uris: readonly string[]): string | null {
  const unknown = uris.find((uri) => isIdentityUri(uri) && !identityUri.test(uri) && !grantIn(uri));
  if (unknown?.startsWith(sublevelPrefix)) {
    return `has a malformed sublevel; write one URI ${sublevelPrefix}NAME:ROLE for each role`;
  }
  if (unknown !== undefined) return `has ${JSON.stringify(unknown)}, which is no URI of Themis`;
  const { size } = sublevelsIn(uris);
  if (size === 0) return null;
  if (partyIn(uris)?.kind === 'node') return 'confines a node to a sublevel; confine only clients';
  if (rolesIn(uris).size > 0) {
    return `has both a role for all keys and a sublevel; use either ${rolePrefix}ROLE or sublevels`;
  }
  return size > sublevelsMax ? `has ${size} sublevels; name at most ${sublevelsMax}` : null;
}

/** The identity without its sublevels. */
function partyIn(uris: readonly string[]): CertificateIdentity | null {
  const parties = uris.flatMap((uri) => {
    const [, kind, cluster = '', name = ''] = identityUri.exec(uri) ?? [];
    return kind === undefined ? [] : [{ kind, cluster, name }];
  });
  const [first] = parties;
  if (first === undefined || !namePattern.test(first.cluster)) return null;
  const { kind, cluster } = first;
  if (!parties.every((party) => party.kind === kind && party.cluster === cluster)) return null;
  if (kind === 'node') {
    if (!parties.every(({ name }) => nodeNumber.test(name))) return null;
    return { kind, cluster, numbers: new Set(parties.map(({ name }) => Number(name))) };
  }
  if (parties.length > 1 || !namePattern.test(first.name)) return null;
  return { kind: 'client', cluster, name: first.name, roles: rolesIn(uris) };
}

/** Null unless the URI is a well-formed sublevel. */
function grantIn(uri: string): { name: string; role: Role } | null {
  if (!uri.startsWith(sublevelPrefix)) return null;
  const [name = '', role, ...more] = uri.slice(sublevelPrefix.length).split(':');
  const isRole = role === 'read' || role === 'write';
  return isRole && more.length === 0 && sublevelPattern.test(name) ? { name, role } : null;
}

function sublevelsIn(uris: readonly string[]): Map<string, Set<Role>> {
  const sublevels = new Map<string, Set<Role>>();
  for (const { name, role } of uris.toSorted().flatMap((uri) => grantIn(uri) ?? [])) {
    sublevels.set(name, (sublevels.get(name) ?? new Set()).add(role));
  }
  return sublevels;
}

/** The URIs that a certificate needs for this identity. */
export function urisOf(identity: CertificateIdentity): string[] {
  const prefix = `urn:themis:${identity.kind}:${identity.cluster}`;
  if (identity.kind === 'node') return [...identity.numbers].map((one) => `${prefix}:${one}`);
  const confining = Array.from(identity.sublevels ?? []).flatMap(([name, held]) => {
    return Array.from(held, (role) => `${sublevelPrefix}${name}:${role}`);
  });
  const everywhere = Array.from(identity.roles, (role) => rolePrefix + role);
  return [`${prefix}:${identity.name}`, ...everywhere, ...confining];
}

/** `shop (read, write), catalog (read)`; empty unless the identity is confined. */
export function sublevelsText(identity: CertificateIdentity): string {
  const sublevels = identity.kind === 'client' ? (identity.sublevels ?? []) : [];
  return Array.from(sublevels, ([name, held]) => `${name} (${[...held].join(', ')})`).join(', ');
}

/** `node 1-3 of shop`, `client billing of shop`: for messages and the audit log. */
export function identityText(identity: CertificateIdentity): string {
  if (identity.kind === 'client') return `client ${identity.name} of ${identity.cluster}`;
  return `node ${rangesText([...identity.numbers])} of ${identity.cluster}`;
}

/** Formats numbers as ranges, such as `1-3, 7`. */
function rangesText(numbers: readonly number[]): string {
  const ranges: [first: number, last: number][] = [];
  for (const number of numbers.toSorted((a, b) => a - b)) {
    const range = ranges.at(-1);
    if (range !== undefined && range[1] + 1 === number) range[1] = number;
    else ranges.push([number, number]);
  }
  return ranges.map(([first, last]) => (first === last ? first : `${first}-${last}`)).join(', ');
}

/**
 * The subject alternative names. Returns none if Node.js prints them in an unknown form, so that a
 * name embedded in another is never trusted. `uris` also has each name of Themis that was issued as
 * another kind, as `DNS:urn:themis:…`, so that it counts as a fault.
 */
export function subjectNamesOf({ subjectAltName: text = '' }: X509Certificate): {
  readonly uris: readonly string[];
  readonly hosts: readonly string[];
  readonly addresses: readonly string[];
} {
  const uris: string[] = [];
  const hosts: string[] = [];
  const addresses: string[] = [];
  subjectName.lastIndex = 0;
  for (let at = 0; at < text.length; at = subjectName.lastIndex) {
    const found = subjectName.exec(text);
    if (found === null) return { uris: [], hosts: [], addresses: [] };
    const [, kind, printed = ''] = found;
    const value: string = printed.startsWith('"') ? JSON.parse(printed) : printed;
    if (kind === 'URI') uris.push(value);
    else if (themisName.test(value)) uris.push(`${kind}:${value}`);
    if (kind === 'DNS') hosts.push(value);
    if (kind === 'IP Address') addresses.push(value);
  }
  return { uris, hosts, addresses };
}

function rolesIn(uris: readonly string[]): Set<Role> {
  return new Set(roles.filter((role) => uris.includes(rolePrefix + role)));
}
