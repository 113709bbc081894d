/** Members of etcd that hang, fail or drop their tokens, in virtual time. */
import { once } from 'node:events';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Discovery, resolverOf } from '../../../src/network/discovery/index.ts';
import { codeOf, ThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import type { JsonAccess } from '../../../src/runtime/io/sockets/json-calls.ts';
import { VirtualTime } from '../resilience/virtual-time.ts';

type MemberState = 'serves' | 'hangs' | 'is down' | 'is no etcd';

class Etcd {
  readonly time = new VirtualTime();
  readonly members: MemberState[];
  /** `member path` of each request. */
  readonly asked: string[] = [];
  /** Requests that have neither ended nor been aborted. */
  readonly open = new Set<AbortSignal>();
  readonly found: string[] = [];
  readonly discovery: Discovery;
  listed = 'n1:1';
  token = 'first';
  /** A token from after the backup that etcd was restored from. */
  awaited: string | null = null;
  /** Ends the connections of all watches. */
  cut = new AbortController();

  constructor(members: MemberState[], query = '') {
    this.members = members;
    const { timers } = this.time;
    const place = `etcd:${members.map((_, at) => `e${at}:2379`)}/shop${query}`;
    const files = { read: async () => Buffer.from('password') };
    const deps = { timers, files, names: {}, calls: { post: this.#post.bind(this) } };
    this.discovery = new Discovery({
      resolver: resolverOf([place], deps as never),
      timers,
      random: seededRandom(1).stream('discovery'),
      found: ([first]) => this.found.push(String(first?.address)),
    });
  }

  async *#post(url: URL, _: object, signal: AbortSignal, { token }: JsonAccess) {
    const state = token === this.awaited ? 'hangs' : this.members[Number(url.hostname.slice(1))];
    const path = url.pathname.replace(/.*\//, '');
    this.asked.push(`${url.hostname} ${path}`);
    if (state === 'hangs') {
      this.open.add(signal);
      await once(signal, 'abort');
      this.open.delete(signal);
    }
    if (state === 'is no etcd') yield {};
    if (state !== 'serves') throw new ThemisError('THEMIS_UNAVAILABLE', 'no answer');
    if (token !== undefined && token !== this.token) {
      throw new ThemisError('THEMIS_CONFIG_INVALID', 'invalid auth token');
    }
    const kvs = [{ key: btoa(`/shop/${this.listed}`) }];
    yield { token: this.token, header: { revision: '1' }, kvs, result: { created: true } };
    if (path !== 'watch') return;
    await Promise.race([once(signal, 'abort'), once(this.cut.signal, 'abort')]);
    throw new ThemisError('THEMIS_UNAVAILABLE', 'connection reset');
  }
}

test('one member of five is enough, and no request stays open at the others', async () => {
  const cases: readonly (readonly [MemberState[], string, number])[] = [
    [['hangs', 'serves'], 'undefined', limits.etcdMemberMs],
    [['is down', 'is down', 'serves'], 'undefined', 0],
    [['hangs', 'hangs', 'hangs', 'hangs', 'serves'], 'undefined', 4 * limits.etcdMemberMs],
    [['is no etcd', 'serves'], 'undefined', 0],
    [['is no etcd', 'is down'], 'THEMIS_UNAVAILABLE', 0],
    [['is down', 'is down'], 'THEMIS_UNAVAILABLE', 0],
    [['hangs', 'is down'], 'THEMIS_UNAVAILABLE', limits.discoveryTimeoutMs],
  ];
  for (const [members, outcome, tookMs] of cases) {
    const { time, discovery, open } = new Etcd(members);
    assert.is(await time.until(discovery.start().then(String, codeOf)), outcome, `${members}`);
    assert.is(time.clock.monotonicMs(), tookMs);
    await time.pass(1);
    assert.is(open.size, 0);
    discovery.stop();
    assert.is(time.clock.nextAlarmMs(), null);
  }
});

test('a watch whose member is lost moves on, with a new token if it needs one', async () => {
  const etcd = new Etcd(['serves', 'serves'], '?user=themis&passwordFile=/password');
  await etcd.discovery.start();
  await etcd.time.pass(1);
  assert.equal(etcd.asked.splice(0), ['e0 authenticate', 'e0 range', 'e0 watch']);
  const { cut } = etcd;
  Object.assign(etcd, { listed: 'n2:1', token: 'second', cut: new AbortController() });
  etcd.members[0] = 'is down';
  cut.abort();
  await etcd.time.pass(2 * limits.discoveryMsMin);
  assert.equal(etcd.asked, ['e0 range', 'e1 authenticate', 'e1 range', 'e1 watch']);
  assert.equal(etcd.found, ['n1:1', 'n2:1']);
  etcd.discovery.stop();
});

test('a token that a restored etcd leaves unanswered is given up', async () => {
  const etcd = new Etcd(['serves', 'serves'], '?user=themis&passwordFile=/password');
  await etcd.discovery.start();
  Object.assign(etcd, { listed: 'n2:1', token: 'second', awaited: 'first' });
  await etcd.time.pass(3 * limits.discoveryMs + limits.discoveryTimeoutMs);
  assert.equal(etcd.found, ['n1:1', 'n2:1']);
  etcd.discovery.stop();
});

test.run();
