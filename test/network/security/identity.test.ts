/** Who a certificate names, and what must never be taken for a name. */
import { X509Certificate } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { rightOf } from '../../../src/network/rpc/method-rights.ts';
import {
  type CertificateIdentity,
  hasRight,
  identityOf,
  identityText,
  type Right,
  roles,
} from '../../../src/network/security/index.ts';
import { methods } from '../../../src/network/session/calls/table.ts';
import * as fc from '../../fixtures/properties.ts';
import { certificateWith, issueFor, node } from './certificates.ts';

function mayCall(identity: CertificateIdentity, method: string, right = rightOf(method)): boolean {
  return hasRight(identity, right);
}

const name = fc.stringMatching(/^[a-z0-9][a-z0-9._-]{0,30}[a-z0-9]$/);
const number = fc.integer({ min: 1, max: 999_999_999 });

const plain = { noNullPrototype: true };

const identities: fc.Arbitrary<CertificateIdentity> = fc.oneof(
  fc.record(
    {
      kind: fc.constant('node' as const),
      cluster: name,
      numbers: fc.uniqueArray(number, { minLength: 1, maxLength: 9 }).map((some) => new Set(some)),
    },
    plain,
  ),
  fc.record(
    {
      kind: fc.constant('client' as const),
      cluster: name,
      name,
      roles: fc.subarray([...roles]).map((some) => new Set(some)),
    },
    plain,
  ),
);

test('an identity comes back from its certificate', async () => {
  const check = (identity: CertificateIdentity): void => {
    const { certificate } = issueFor(identity);
    assert.equal(identityOf(new X509Certificate(certificate)), identity);
  };
  await fc.assert(fc.property(identities, check), { numRuns: 50 });
});

const nobody: readonly [why: string, uris: string[], hosts?: string[]][] = [
  ['no name at all', [], ['urn:themis:node:shop:1']],
  ['another kind', ['urn:themis:shard:shop:1']],
  ['no number', ['urn:themis:node:shop:one']],
  ['number 0', ['urn:themis:node:shop:0']],
  ['a number with zeros', ['urn:themis:node:shop:01']],
  ['an empty cluster', ['urn:themis:node::1']],
  ['large letters', ['URN:THEMIS:NODE:SHOP:1']],
  ['something behind the number', ['urn:themis:node:shop:1:2']],
  ['one bad number of two', ['urn:themis:node:shop:1', 'urn:themis:node:shop:x']],
  ['nodes of two clusters', ['urn:themis:node:shop:1', 'urn:themis:node:bank:1']],
  ['a node and a client', ['urn:themis:node:shop:1', 'urn:themis:client:shop:web']],
  ['two clients', ['urn:themis:client:shop:web', 'urn:themis:client:shop:app']],
  ['an unknown role', ['urn:themis:client:shop:web', 'urn:themis:role:admins']],
  ['a role inside of a name', ['urn:themis:client:shop:web', 'a:b, URI:urn:themis:role:admin']],
  ['a name inside of another', ['https://a/, URI:urn:themis:node:shop:1']],
  ['a name behind a line feed', ['https://a/\nURI:urn:themis:node:shop:1']],
  ['a name inside of a host', [], ['a, URI:urn:themis:node:shop:1']],
  ['a name behind a quote', ['https://a/"', 'https://b/", URI:urn:themis:node:shop:1']],
];

for (const [why, uris, hosts] of nobody) {
  test(`a certificate names nobody: ${why}`, () => {
    assert.is(identityOf(certificateWith(uris, hosts)), null);
  });
}

test('roles are whole URIs of their own', () => {
  const client = 'urn:themis:client:shop:web';
  const cases: [uris: string[], expected: string[]][] = [
    [[], []],
    [['urn:themis:role:read'], ['read']],
    [['https://a/role:admin'], []],
  ];
  for (const [uris, expected] of cases) {
    const identity = identityOf(certificateWith([client, ...uris]));
    assert.ok(identity?.kind === 'client');
    assert.equal([...identity.roles], expected, uris.join(' '));
  }
});

test('identities read as text', () => {
  assert.is(identityText(node(3, 1, 2, 7)), 'node 1-3, 7 of shop');
});

test('clients need the role of a method, and never those between nodes', () => {
  const service = '/themis.v1.ShardingService';
  const needed: Readonly<Record<string, string>> = {
    [`${service}/Get`]: 'read',
    [`${service}/Scan`]: 'read',
    [`${service}/Put`]: 'write',
    [`${service}/Delete`]: 'write',
    [`${service}/Batch`]: 'write',
    [`${service}/Status`]: 'any',
    [`${service}/Session`]: 'any',
    [`${service}/Session/getMany`]: 'read',
    [`${service}/Session/writeInSession`]: 'write',
    // Both roles, and each client here has one.
    [`${service}/Session/commit`]: 'none',
    [`${service}/Increment`]: 'none',
    [`${service}/Session/takeSnapshot`]: 'admin',
    [`${service}/Session/compareReplicas`]: 'admin',
    [`${service}/Session/comparisonRequest`]: 'none',
    [`${service}/Session/archiveProgress`]: 'none',
    [`${service}/Session/changeMetadata`]: 'none',
    '/themis.v1.TransactionService/Read': 'read',
    '/themis.v1.TransactionService/Write': 'none',
    '/themis.v1.ShardingService/Commit': 'none',
    '/themis.v1.LeaseService/Commit': 'none',
    '/themis.v1.MetadataService/RemoveNode': 'admin',
    '/themis.v1.MetadataService/Join': 'none',
    '/grpc.health.v1.Health/Check': 'any',
    '/themis.v1.ConsensusService/Deliver': 'none',
  };
  const inSessions = new Map<string, Right | null>([[`${service}/Session/changeMetadata`, 'node']]);
  for (const [name, { right }] of Object.entries(methods)) {
    inSessions.set(`${service}/Session/${name}`, right);
  }
  for (const [method, right] of Object.entries(needed)) {
    const ofRow = inSessions.get(method);
    assert.ok(mayCall(node(1), method, ofRow), method);
    for (const role of roles) {
      const client: CertificateIdentity = {
        kind: 'client',
        cluster: 'shop',
        name: 'a',
        roles: new Set([role]),
      };
      const isAllowed = right === 'any' || right === role;
      assert.is(mayCall(client, method, ofRow), isAllowed, `${role} ${method}`);
    }
  }
});

test('every method that a node serves is in the table', () => {
  const protos = fileURLToPath(new URL('../../../protos/themis/v1/', import.meta.url));
  const named = readdirSync(protos).flatMap((file) => {
    const text = readFileSync(join(protos, file), 'utf8');
    const service = /^service (\w+)/m.exec(text)?.[1];
    return [...text.matchAll(/^ {2}rpc (\w+)/gm)].map(([, name]) => `${service}/${name}`);
  });
  assert.ok(named.length > 10);
  for (const method of named) assert.ok(mayCall(node(1), `/themis.v1.${method}`), method);
});

test('a node may make every call that nodes serve', () => {
  // Only the owner of a whole store serves the others.
  const names = Object.entries(methods).filter(([, { right }]) => right !== null);
  assert.ok(names.length > 20);
  for (const [name, { right }] of names) {
    assert.ok(mayCall(node(1), `/themis.v1.ShardingService/Session/${name}`, right), name);
  }
});

test('a method that is not in the table is refused to everybody', () => {
  const admin: CertificateIdentity = {
    kind: 'client',
    cluster: 'shop',
    name: 'a',
    roles: new Set(roles),
  };
  const methods = ['', '/', 'toString', '/themis.v1.ShardingService/', '/themis.v1.Secret/Get'];
  for (const method of methods) {
    for (const identity of [admin, node(1)]) assert.not(mayCall(identity, method), method);
  }
});

test.run();
