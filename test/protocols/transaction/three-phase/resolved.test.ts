/** A coordinator learns the outcome when an operator has ended its transaction meanwhile. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { must } from '../../../../src/runtime/base/index.ts';
import { PlayedShards } from '../two-phase/played-shards.ts';

/** The coordinator's pre-commit reaches the `late` shards when no record is left. */
async function resolved(late: readonly number[], isLeaderChanged = false) {
  const world = new PlayedShards({ protocol: 'three-phase' });
  const home = must(world.shards[0], 'there are three').participant;
  const resolve = async (): Promise<void> => {
    while (world.shards.some(({ records }) => records.length > 0)) {
      await home.resolve('played');
      await new Promise((done) => setImmediate(done));
    }
    for (const shard of isLeaderChanged ? world.shards : []) {
      shard.lose();
      shard.lead();
    }
  };
  let ended: Promise<void> | null = null;
  for (const number of late) {
    const { participant } = must(world.shards[number], 'there are three');
    const ask = participant.ask.bind(participant);
    participant.ask = async (name, message) => {
      if (message.kind === 'attempt' && message.number === 1) {
        ended ??= resolve();
        await ended;
      }
      return ask(name, message);
    };
  }
  return [await world.run(), ...world.shards.map(({ value }) => value)];
}

test('it is told of an abort', async () => {
  assert.equal(await resolved([0, 1, 2]), ['refused', 'old', 'old', 'old']);
});

test('it is told of a commit whose records are deleted', async () => {
  assert.equal(await resolved([1, 2]), ['committed', 'new', 'new', 'new']);
});

test('the outcome stays unknown when no leader remembers it', async () => {
  assert.equal(await resolved([1, 2], true), [null, 'new', 'new', 'new']);
});

test.run();
