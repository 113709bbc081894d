/** What a node answers to probes, by phase and checks; and metrics, whole and in part. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { nodePages } from '../../../src/api/server/index.ts';
import type { NodeCheck } from '../../../src/cluster/member/index.ts';
import { must, ThemisError } from '../../../src/runtime/base/index.ts';

const serving: NodeCheck = { name: 'serving', isWell: true, why: '' };
const draining: NodeCheck = { name: 'serving', isWell: false, why: 'it is draining' };
const leaderless: NodeCheck = { name: 'leaders', isWell: false, why: 'no leader of shard 2' };
const lonely: NodeCheck = { name: 'peers', isWell: false, why: 'node 2 is away' };
const counted = (name: string) => `# HELP ${name} Help.\n# TYPE ${name} counter\n${name} 1\n`;
const metrics = async () =>
  ['themis_engine_errors_total', 'themis_paxos_learn_total', 'themis_shard_health']
    .map(counted)
    .join('');

const unasked = (): never => assert.unreachable() as never;
const slo = async (): Promise<never> => {
  throw new ThemisError('THEMIS_UNAVAILABLE', 'It is starting.');
};
const others = { metrics, slo, health: unasked, status: unasked };

async function get(node: Parameters<typeof nodePages>[0], path: string, query = '') {
  const page = must(nodePages(node)[path], path);
  const { status, body } = await page(new URLSearchParams(query));
  return [status, body];
}

const cases: [checks: NodeCheck[] | null, status: number, body: string][] = [
  [null, 503, 'its folder is being opened\n'],
  [[serving], 200, 'ok\n'],
  [[serving, lonely], 200, 'ok\n'],
  [[serving, leaderless], 503, 'no leader of shard 2\n'],
  [[draining, leaderless], 503, 'it is draining\nno leader of shard 2\n'],
];

test('a node is always alive, and ready only while clients should use it', async () => {
  for (const [checks, status, body] of cases) {
    const node = () => (checks === null ? null : { checks: () => checks, ...others });
    assert.equal(await get(node, '/livez'), [200, 'ok\n']);
    assert.equal(await get(node, '/readyz'), [status, body]);
  }
  const node = () => ({ checks: () => [serving, leaderless, lonely], ...others });
  const all = '[+] serving\n[-] leaders: no leader of shard 2\n[-] peers: node 2 is away\n';
  assert.equal(await get(node, '/readyz', 'verbose'), [503, all]);
  assert.is((await get(node, '/readyz', 'maintenence'))[0], 400);
});

test('metrics of sharding are those of consensus and redundancy', async () => {
  const node = () => ({ checks: () => [], ...others });
  assert.equal(await get(node, '/metrics'), [200, await metrics()]);
  const sharding = counted('themis_paxos_learn_total') + counted('themis_shard_health');
  assert.equal(await get(node, '/metrics/sharding'), [200, sharding]);
  assert.equal((await get(() => null, '/metrics'))[0], 503);
});

test('a node without an open folder has no objectives yet', async () => {
  const refusal = [503, '{"error":"its folder is being opened"}'];
  assert.equal(await get(() => null, '/slo'), refusal);
  const starting = () => ({ checks: () => [], ...others });
  assert.equal(await get(starting, '/api/slo'), [503, '{"error":"It is starting."}']);
});

test.run();
