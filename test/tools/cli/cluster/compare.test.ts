/** themis shard compare over real LevelDB: a folder with replicas, and nodes. */
// real-time: the shipped command compares real LevelDB files, also over sockets
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, open } from '../../../../src/index.ts';
import { openLevelStore } from '../../../../src/storage/state/kv/key-value-store-leveldb.ts';
import { plant } from '../../../cluster/member/compare/planted-records.ts';
import { testKernel } from '../../../fixtures/addon.ts';
import { hasRepairedState } from '../../../fixtures/state-repairs.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { patient } from '../../../promises/access.ts';
import { until } from '../../../promises/trial.ts';
import { NodeWorld } from '../../../worlds/nodes.ts';
import { runCli } from '../spawn-cli.ts';

const engine = { segmentBytes: 8 << 20, computeThreads: 1 };
const cwd = temporaryFolder();
const puts = ['a', 'b', 'c', 'd'].map((key) => ({ type: 'put', key, value: 'v' }) as const);
const planted = { a: 'w', c: null, 'c\xff': 'v' };
const stateIn = (node: string): string => join(node, 'shards/group-1/state');

async function compare(...words: string[]) {
  const { exit, out, err } = await runCli(['shard', 'compare', ...words], { cwd });
  return { exit, text: `${out}${err}` };
}

for (const kernel of [undefined, 'portable'] as const) {
  testKernel(kernel)(
    `it names the keys that differ in a folder, kernel ${kernel ?? 'by default'}`,
    async () => {
      const folder = temporaryFolder();
      const flags = ['--dir', folder, ...(kernel ? ['--kernel', kernel] : [])];
      let db = await open(folder, { ...engine, ...patient, replicas: 3, shards: 1, kernel });
      await db.batch(puts);
      // The command reaches the process that has the store open.
      const equal = await compare('--dir', folder);
      assert.is(equal.exit, 0, equal.text);
      assert.match(equal.text, /0 +equal\n +1 +equal\n$/);
      await db.close();
      await plant(await openLevelStore(stateIn(join(folder, 'node-2'))), planted);
      const { exit, text } = await compare(...flags);
      assert.is(exit, 3, text);
      assert.match(text, /1 +different +key "a": other data than a quorum on node 2\n/);
      assert.match(
        text,
        /2 keys from "c" to "c\\xff": .* node 2\n +the replica on node 2 is rebuilt/,
      );
      db = await open(folder, { ...engine, kernel });
      const again = await compare('1', '--dir', folder);
      await db.close();
      assert.is(again.exit, 0, `the repair outlives the command: ${again.text}`);
    },
  );
}

test('a store without replicas, and a shard that is none, are usage errors', async () => {
  const folder = temporaryFolder();
  await (await open(folder, engine)).close();
  for (const words of [[], ['one']]) assert.is((await compare(...words, '--dir', folder)).exit, 2);
});

test('on nodes it names the keys, and a node that is down', async () => {
  await using world = await NodeWorld.serving(3, { shards: 1, engine: { ...engine, ...patient } });
  const { peers } = world;
  const flags = ['--insecure', '--endpoints', peers.join(), '-o', 'json'];
  const db = await connect(peers, { insecure: true });
  await db.batch(puts);
  await db.close();
  assert.is((await compare(...flags)).exit, 0);
  assert.is((await compare('2', ...flags)).exit, 2);

  await world.stop(1);
  const down = await compare('1', ...flags);
  assert.is(down.exit, 1, down.text);
  const [{ result, uncompared }] = JSON.parse(down.text);
  assert.equal([result, uncompared.length, uncompared[0].node], ['incomplete', 1, 1]);

  await plant(await openLevelStore(stateIn(world.folder(1))), planted);
  const [first] = await world.startAll([1]);
  const { exit, text } = await compare('1', ...flags);
  assert.is(exit, 3, text);
  const [a, c] = ['a', 'c'].map((key) => ({ text: key, encoding: 'utf8' }));
  const where = { nodes: [1], cause: 'data' };
  const differences = [
    { first: a, last: a, keys: 1, ...where },
    { first: c, last: { text: 'Y/8=', encoding: 'base64' }, keys: 2, ...where },
  ];
  const rest = { unlistedKeys: 0, uncompared: [], rebuilt: [1] };
  assert.equal(JSON.parse(text), [{ shard: 1, result: 'different', differences, ...rest }]);
  await until('it is rebuilt', async () => hasRepairedState(first));
  assert.match(await first.metrics(), /^themis_state_divergences_total 1$/m);
  assert.is((await compare(...flags)).exit, 0);
});

test.run();
