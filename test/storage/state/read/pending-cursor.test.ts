/** A cursor shows exactly its version, however far the state is behind it or gets ahead of it. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { KeyRange } from '../../../../src/runtime/base/index.ts';
import { seededRandom } from '../../../../src/runtime/io/index.ts';
import { type StoreCursor, skipOf } from '../../../../src/storage/state/index.ts';
import { MemoryStores } from '../../../doubles/index.ts';
import { codeOfFailure } from '../../../fixtures/failures.ts';
import { StateUnderTest } from '../state-under-test.ts';

const hex = (bytes: unknown) => Buffer.from(bytes as Uint8Array).toString('hex');

async function openState(): Promise<StateUnderTest> {
  const state = new StateUnderTest(new MemoryStores(), '/state');
  await state.open();
  return state;
}

/** Applies commands as a store does, and overwrites their memory as the ring would. */
async function apply(state: StateUnderTest, upTo: number): Promise<void> {
  await state.apply(upTo);
  state.reader.stateApplied(upTo);
  state.memory.fill(0xaa, 0, state.records[upTo] ?? 0);
}

async function runSeed(seed: number): Promise<void> {
  const random = seededRandom(seed).stream('cursor');
  const state = await openState();
  const keys = [40, 700][seed % 2] as number;
  /** Of two lengths. The state escapes keys that begin with FE or FF. */
  const anyKey = (number = random.below(keys)) =>
    Uint8Array.of(0xfd + (number >> 8), (number & 255) >> 1, ...(number % 2 ? [0] : []));
  const commit = () => {
    const deletes = [0.1, 0.9][random.below(2)] as number;
    const changes = Array.from({ length: 1 + random.below(300) }, () => {
      if (random.chance(deletes)) return { key: anyKey(), value: null };
      const value = Uint8Array.of(state.committed, random.below(256));
      // The state's time is 1.
      return {
        key: anyKey(),
        value,
        ...(random.chance(0.4) && { expiresMs: 1 + random.below(2) }),
      };
    });
    state.commit(changes);
  };
  const advance = async () => {
    if (random.chance(0.2) && state.committed < 30) commit();
    const applied = state.applier.appliedIndex;
    if (random.chance(0.15)) await apply(state, Math.min(state.committed, applied + 2));
  };
  const read = async (cursor: StoreCursor, count: number) => {
    const found: string[][] = [];
    while (found.length < count) {
      const reading = cursor.nextv(Math.min(count - found.length, 1 + random.below(40)));
      await advance();
      const page = await reading;
      if (page.length === 0) break;
      found.push(...page.map(([key, value]) => [hex(key), hex(value)]));
      for (const [key] of page) key.fill(0);
    }
    return found;
  };

  for (let i = 0; i < 12; i++) commit();
  await apply(state, 3);
  for (let round = 0; round < 6; round++) {
    const reverse = random.chance(0.5);
    const bounds = { gte: anyKey(random.below(keys / 2)), lt: anyKey() };
    const range: KeyRange = { ...(random.chance(0.6) && bounds), reverse };
    const expected = state.expectedEntries(range, state.committed);
    const cursor = state.reader.iteratePending(range, state.committed);
    const message = `seed ${seed}, round ${round}`;
    const count = [0, 5, 100, keys][random.below(4)] as number;
    assert.equal(await read(cursor, count), expected.slice(0, count), message);
    let counted = Math.min(count, expected.length);
    for (let more = -1; more !== 0; counted += more) {
      await advance();
      more = await skipOf(cursor);
    }
    assert.is(counted, expected.length, message);
    const at = random.below(expected.length + 1);
    const [target] = expected[at] ?? [];
    if (target !== undefined) {
      cursor.seek(Buffer.from(target, 'hex'));
      assert.equal(await read(cursor, keys), expected.slice(at), message);
    }
    await cursor.close();
    assert.is(state.live.count, 0, message);
  }
}

test('reads, counts and seeks equal the model, while the state and the ring move on', async () => {
  for (let seed = 1; seed <= 12; seed++) await runSeed(seed);
});

test('an idle cursor releases its pin when the state has applied its version', async () => {
  const state = await openState();
  const key = Uint8Array.of(1);
  state.commit([{ key, value: Uint8Array.of(1) }]);
  const cursor = state.reader.iteratePending({}, 1);
  assert.is(state.live.count, 1);
  await apply(state, 1);
  assert.is(state.live.count, 0);
  state.commit([{ key, value: Uint8Array.of(2) }]);
  await apply(state, 2);
  assert.equal((await cursor.nextv(2)).flat().map(hex), ['01', '01']);
  await cursor.close();
  await cursor.close();
  assert.is(await codeOfFailure(cursor.nextv(1)), 'THEMIS_CLOSED');
});

test.run();
