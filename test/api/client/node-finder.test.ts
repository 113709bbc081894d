/** A new client finds the one address that answers among many, in virtual time. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { NodeFinder } from '../../../src/api/client/node-finder.ts';
import { thisMachine } from '../../../src/api/client/open-client-store.ts';
import { CallPolicy, PeerCalls } from '../../../src/network/resilience/index.ts';
import type { KnownCluster } from '../../../src/network/rpc/index.ts';
import { featureLevel } from '../../../src/protocols/metadata/index.ts';
import { codeOf, messageOf, ThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import { MetricsArena } from '../../../src/runtime/telemetry/index.ts';
import { VirtualTime } from '../../network/resilience/virtual-time.ts';

type Answer = () => Promise<KnownCluster>;

const places = Array.from({ length: limits.endpointsMax }, (_, at) => `127.0.0.1:${at + 1}`);
const described: Answer = async () => ({
  revision: 1,
  level: featureLevel,
  clusterId: 'a',
  nodes: [],
  shards: [],
});
const refused: Answer = () => Promise.reject(new ThemisError('THEMIS_UNAVAILABLE', 'refused'));
const denied: Answer = () => Promise.reject(new ThemisError('THEMIS_UNAUTHENTICATED', 'revoked'));
const silent: Answer = () => new Promise(() => undefined);

/** The cluster's id, or the `part` of the failure. */
async function find(
  last: Answer,
  others: Answer,
  given = places,
  part: (error: unknown) => string | undefined = codeOf,
): Promise<string | undefined> {
  const time = new VirtualTime();
  const deps = { clock: time.clock, timers: time.timers, random: seededRandom(1) };
  const finder = new NodeFinder({
    ...thisMachine(),
    ...deps,
    ...{ places: given, balancer: 'round-robin', zone: null, isEncrypted: false },
    peers: new PeerCalls(new CallPolicy({ ...deps, arena: new MetricsArena() }), () => () => null),
    ask: (address) => (address === given.at(-1) ? last() : others()),
  });
  await finder.start();
  const found = finder.describe().then(({ clusterId }) => clusterId, part);
  return time.until(found).finally(() => finder.close());
}

test('one node is enough, whether the other addresses refuse or are silent', async () => {
  assert.is(await find(described, refused), 'a');
  assert.is(await find(described, silent), 'a');
  assert.is(await find(refused, refused), 'THEMIS_UNAVAILABLE');
});

test('one address of another cluster is refused, whichever answers first', async () => {
  const other: Answer = async () => ({ ...(await described()), clusterId: 'b' });
  assert.is(await find(other, described), 'THEMIS_CLUSTER_FOREIGN');
  assert.is(await find(described, other, places.slice(0, 2)), 'THEMIS_CLUSTER_FOREIGN');
});

test('a copy of the cluster at other addresses is refused, and a moved node is not', async () => {
  const at = (...ports: number[]): Answer => {
    const nodes = ports.map((port, node) => {
      return { node, incarnation: 1, address: `host:${port}`, zone: '', state: 'ACTIVE' } as const;
    });
    return async () => ({ ...(await described()), nodes });
  };
  assert.is(await find(at(1, 2), at(3, 4), places.slice(0, 2)), 'THEMIS_CLUSTER_FOREIGN');
  assert.is(await find(at(1, 2), at(1, 4), places.slice(0, 2)), 'a');
});

test('the reason of the one node that answers is reported', async () => {
  assert.is(await find(denied, refused), 'THEMIS_UNAUTHENTICATED');
});

test('one node that accepts the certificate is enough, also behind a load balancer', async () => {
  assert.is(await find(described, denied), 'a');
  assert.is(await find(denied, denied), 'THEMIS_UNAUTHENTICATED');
  const behind = [denied, denied, described];
  const balanced: Answer = () => (behind.shift() ?? denied)();
  assert.is(await find(balanced, denied, places.slice(0, 1)), 'a');
  assert.is(await find(balanced, denied, places.slice(0, 1)), 'THEMIS_UNAUTHENTICATED');
});

test('a refusal names the addresses that were silent, whichever is asked first', async () => {
  const two = places.slice(0, 2);
  assert.is(await find(silent, denied, two), 'THEMIS_UNAUTHENTICATED');
  assert.match(String(await find(silent, denied, two, messageOf)), /:1: revoked.+from \S+:2\.$/);
  assert.match(String(await find(denied, silent, two, messageOf)), /:2: revoked.+from \S+:1\.$/);
  assert.is(await find(refused, denied, two, messageOf), `${two[0]}: revoked`);
});

test.run();
