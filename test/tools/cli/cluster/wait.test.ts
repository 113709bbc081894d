/** `--wait` of `shard split` and `shard move` ends with the work, and no earlier. */
// real-time: nodes on real disks and sockets
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ShardTerritory } from '../../../../src/cluster/replica/shard/shard-territory.ts';
import { connect, type Themis } from '../../../../src/index.ts';
import { Deferred, MiB, must } from '../../../../src/runtime/base/index.ts';
import { keepProcessAlive, nodeTimers, type Timers } from '../../../../src/runtime/io/index.ts';
import { pollMs } from '../../../../src/tools/cli/cluster/await-change.ts';
import { lineMs } from '../../../../src/tools/cli/text/progress.ts';
import { patient } from '../../../promises/access.ts';
import { NodeWorld } from '../../../worlds/nodes.ts';
import { Machine } from '../in-process.ts';

const release = keepProcessAlive();
const engine = { computeThreads: 1, segmentBytes: MiB, ...patient };
const world = await NodeWorld.onSockets(4, { shards: 1, engine });
const { peers } = world;
let db: Themis;

test.before(async () => {
  await world.startAll([1, 2, 3, 4]);
  db = await connect(peers, { insecure: true });
  await db.batch(
    Array.from({ length: 100 }, (_, at) => ({ type: 'put', key: `${at}`, value: 'v' })),
  );
});

test.after(async () => {
  await db.close();
  await world.close();
  release();
});

function wait(command: string, environment: Parameters<Machine['run']>[1] = {}) {
  const flags = ['--wait', '--insecure', '--endpoints', peers.join()];
  return new Machine().run([...command.split(' '), ...flags], environment);
}

/**
 * Timers that call `polled` whenever the command has decided to go on waiting. Its log then gets a
 * line, too.
 */
function observedTimers(polled: () => void): Timers {
  const timers = nodeTimers();
  let logLine: (() => void) | undefined;
  const after: Timers['after'] = (delayMs, callback) => {
    if (delayMs === pollMs) {
      logLine?.();
      polled();
    }
    return timers.after(delayMs, callback);
  };
  const every: Timers['every'] = (periodMs, callback) => {
    if (periodMs === lineMs) logLine = callback;
    return timers.every(periodMs, callback);
  };
  return { ...timers, after, every };
}

test('a move is awaited until the new replica votes and the old one has gone', async () => {
  const shard = async () => must((await db.health()).groups[1], 'it has shard 1');
  const [from, ...staying] = (await shard()).nodes;
  const to = [1, 2, 3, 4].find((node) => node !== from && !staying.includes(node));
  const { exit, out } = await wait(`shard move 1 ${from} ${to}`);
  assert.equal([exit, out], [0, `Shard 1 has moved from node ${from} to node ${to}.\n`]);
  const voters = (await shard()).replicas.filter(({ isVoter }) => isVoter);
  assert.equal(
    voters.map(({ node }) => node),
    [...staying, to].sort(),
  );
});

test('a split is awaited until the moved keys are deleted', async () => {
  const { clear } = ShardTerritory.prototype;
  const resumed = new Deferred<void>();
  let isClearing = false;
  let pollsLeft = 3;
  ShardTerritory.prototype.clear = async function (after) {
    isClearing = true;
    await resumed.promise;
    return clear.call(this, after);
  };
  const timers = observedTimers(() => {
    if (isClearing && --pollsLeft === 0) resumed.resolve();
  });
  const { exit, out, err } = await wait('shard split 1', { timers }).finally(() => {
    ShardTerritory.prototype.clear = clear;
    resumed.resolve();
  });
  assert.equal([exit, out], [0, 'Half of the keys of shard 1 have moved to a new shard.\n']);
  assert.match(err, /^Splitting, \d+ s: .*shard 1/im);
  assert.ok(pollsLeft <= 0, 'it waited during the deletion');
  assert.ok((await db.events()).some(({ event }) => event === 'split ended'));
});

test('an interrupted wait says that the work goes on', async () => {
  const interruption = new AbortController();
  const timers = observedTimers(() => interruption.abort());
  const { exit, err } = await wait('shard split 2', { timers, signal: interruption.signal });
  assert.is(exit, 130);
  assert.match(err, 'The split goes on');
});

test.run();
