/** The URIs of a confined client, and what it is shown of errors. */
import { X509Certificate } from 'node:crypto';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { authorizeConfined, rolesFor } from '../../../src/network/rpc/method-rights.ts';
import { IdentityMap } from '../../../src/network/security/identity-map.ts';
import {
  Confinement,
  hasRight,
  identityIn,
  identityOf,
  urisOf,
} from '../../../src/network/security/index.ts';
import {
  confinedError,
  confinedReport,
} from '../../../src/network/session/access/confined-answers.ts';
import { must, ThemisError } from '../../../src/runtime/base/index.ts';
import { certificateWith, issueFor } from '../security/certificates.ts';
import { confined, identities } from './two-applications.ts';

const party = 'urn:themis:client:shop:web';
const inShop = 'urn:themis:sublevel:shop:read';

test('a confined certificate has no URI that an earlier release takes for a role', () => {
  const identity = must(
    identityOf(new X509Certificate(issueFor(identities.shop).certificate)),
    'it is valid',
  );
  assert.equal(urisOf(identity), [
    'urn:themis:client:shop:shop',
    'urn:themis:sublevel:catalog:read',
    'urn:themis:sublevel:shop:read',
    'urn:themis:sublevel:shop:write',
  ]);
  assert.not.ok(hasRight(identity, ['read']));
});

test('a malformed sublevel, or a role beside one, names nobody', () => {
  for (const end of [
    ':read',
    'a:admin',
    'a',
    'a:read:',
    'a!b:read',
    'a//b:read',
    '/a:read',
    'a%21:read',
  ]) {
    assert.is(identityIn([party, inShop, `urn:themis:sublevel:${end}`]), null, end);
  }
  assert.is(identityIn([party, inShop, 'urn:themis:role:read']), null);
  assert.is(identityIn(['urn:themis:node:shop:1', inShop]), null);
});

test('the refusal of faulty sublevels names their fault', () => {
  const map = new IdentityMap({ path: 'identities', text: '' });
  const many = Array.from({ length: 33 }, (_, at) => `urn:themis:sublevel:s${at}:read`);
  for (const [uris, reason] of [
    [[party, inShop, 'urn:themis:role:read'], /both a role for all keys and a sublevel/],
    [[party, 'urn:themis:sublevel:shop:admin'], /malformed sublevel/],
    [['urn:themis:node:shop:1', inShop], /confines a node/],
    [[party, ...many], /has 33 sublevels/],
  ] as const) {
    assert.match(`${map.faultOf(certificateWith([...uris], []))}`, reason);
    assert.throws(() => new IdentityMap({ path: 'x', text: `a.svc ${uris.join(' ')}` }), reason);
  }
});

test('a name of Themis that cannot be read leaves no rights, also beside a mapped name', () => {
  const everywhere = [party, 'urn:themis:role:read'];
  const map = new IdentityMap({ path: 'identities', text: `a.svc ${everywhere.join(' ')}` });
  const unreadable = [
    ...[',write', ' write', "'", '"', '\\', '\n'].map((end) => inShop + end),
    ...[' ', 'https://a/,'].map((start) => start + inShop),
    ...['sublevels', 'Sublevel', 'prefix'].map((kind) => inShop.replace('sublevel', kind)),
    inShop.toUpperCase(),
    inShop.replace('urn:', ''),
    inShop.replace('themis', 'temis'),
    encodeURIComponent(inShop),
    'urn:themis:role:read:shop',
  ];
  const rows = [...unreadable.map((uri) => [[uri], []]), [[], [inShop]]] as [string[], string[]][];
  for (const [uris, hosts] of rows) {
    const own = certificateWith([...everywhere, ...uris], hosts);
    for (const certificate of [own, certificateWith(uris, ['a.svc', ...hosts])]) {
      assert.is(map.identityOf(certificate), null, `${uris}${hosts}`);
      assert.match(`${map.faultOf(certificate)}`, /malformed sublevel|no URI of Themis/);
    }
  }
  assert.ok(map.identityOf(certificateWith([...everywhere, 'https://a/b,c'], ['return.themis'])));
});

test('the file identities confines, and lifts no confinement', () => {
  const text = `a.svc ${party} ${inShop}\nb.svc ${party} urn:themis:role:read`;
  const map = new IdentityMap({ path: 'identities', text });
  assert.equal(urisOf(must(map.identityOf(certificateWith([], ['a.svc'])), 'it is listed')), [
    party,
    inShop,
  ]);
  assert.is(map.identityOf(certificateWith([], ['a.svc', 'b.svc'])), null);
  assert.is(map.identityOf(certificateWith([inShop], ['b.svc'])), null);
});

test('a nested sublevel has the roles of its parent, and gives the parent none', () => {
  const nested = must(
    Confinement.of(confined('web', { shop: ['read'], 'shop/orders': ['write'] })),
    'it is confined',
  );
  const keys = [
    '!shop!!orders!1',
    '!shop!!orders"',
    '!shop!!orders-2!1',
    '!shop!orders!1',
    '!orders!1',
  ];
  assert.equal(
    keys.filter((key) => nested.allows(['read', 'write'], key)),
    ['!shop!!orders!1'],
  );
});

test("the admin API's calls that need a role are refused", () => {
  const shop = must(Confinement.of(identities.shop), 'it is confined');
  for (const call of [
    'GET /admin/events',
    'GET /admin/sagas',
    'GET /admin/transactions',
    'POST /admin/repair',
  ]) {
    assert.ok(rolesFor(call).length > 0);
    assert.throws(() => authorizeConfined(shop, call), /confined to the sublevels/, call);
  }
});

test('errors and reports about damage quote no key', () => {
  const ranges = [{ from: Buffer.from('secret').toString('hex'), to: null }];
  const { code, message, hints } = confinedError(
    new ThemisError('THEMIS_RANGE_DAMAGED', 'secret', undefined, { ranges }),
  );
  assert.equal(
    [code, message.includes('secret'), hints.ranges],
    ['THEMIS_RANGE_DAMAGED', false, undefined],
  );
  const problems = [{ kind: 'sentence', text: 'secret' }] as const;
  // `notStoring` is one of three fixed phrases.
  const notStoring = 'its drive is full';
  const applications = [{ sublevel: 'secret', bytes: 1, calls: 1, isCrowding: false }];
  const whole = { kernel: '', groups: [], findings: ['secret'], problems, applications };
  const report = confinedReport({ ...whole, notStoring }, ['shop']);
  assert.is(report.notStoring, notStoring);
  assert.not.match(JSON.stringify(report), 'secret');
  assert.is(report.findings.length, 1);
});

test.run();
