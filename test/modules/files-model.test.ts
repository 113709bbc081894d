/** Uploads, files and readers against a model, with rival appends, kills and expiry. */
import { test } from 'uvu';
import { KiB, MiB } from '../../src/runtime/base/index.ts';
import * as fc from '../fixtures/properties.ts';
import { FilesWorld } from './files-world.ts';

const name = fc.constantFrom('a', 'b', 'c');
const id = fc.constantFrom('u', 'u', 'u', 'v');
const bodyOf = (...lengths: number[]) =>
  fc.record({
    chunks: fc.array(fc.constantFrom(...lengths), { maxLength: 3 }),
    breaksOff: fc.constantFrom(false, false, false, true),
  });
const share = fc.constantFrom(0, 0.1, 0.5, 0.9, 1);
const change = fc.oneof(
  fc.record({ type: fc.constant('put'), name, bytes: fc.constantFrom(0, 7, 300 * KiB) }),
  fc.record({ type: fc.constant('finish'), name, id }),
  fc.record({ type: fc.constantFrom('copy', 'rename'), from: name, to: name }),
  fc.record({ type: fc.constant('del'), name }),
);
const changes = fc.array(change, { minLength: 1, maxLength: 3, size: 'xsmall' });
const route = fc.constantFrom(
  'alone',
  'commit',
  'refused commit',
  'transaction',
  'repeated',
  'thrown',
);

type Method =
  'create' | 'abort' | 'append' | 'putStream' | 'step' | 'expire' | 'change' | 'openReader';
type Arbitraries<T> = { [At in keyof T]: fc.Arbitrary<T[At]> };

function call<Name extends Method>(
  weight: number,
  method: Name,
  ...given: Arbitraries<Parameters<FilesWorld[Name]>>
) {
  return {
    weight,
    arbitrary: fc.tuple(fc.constant(method), fc.tuple(...(given as fc.Arbitrary<unknown>[]))),
  };
}

const rarely = fc.constantFrom(false, false, false, false, false, true);
const action = fc.oneof(
  call(4, 'create', id, fc.constantFrom(undefined, undefined, 0, 20, MiB + 10)),
  call(1, 'abort', id),
  call(7, 'append', id, bodyOf(0, 10, 10, 10, MiB), rarely),
  call(2, 'putStream', name, bodyOf(10, 300 * KiB, MiB)),
  call(14, 'step', fc.nat(3), fc.constantFrom(1, 1, 2, 9), rarely),
  call(1, 'expire', fc.boolean()),
  call(10, 'change', changes, route),
  call(2, 'openReader', name, share, share),
);

test('no half file, no lost file and no leaked byte', async () => {
  const realNow = Date.now;
  let aheadMs = 0;
  Date.now = () => realNow() + aheadMs;
  const actions = fc.array(action, { minLength: 40, maxLength: 80 });
  const property = fc.asyncProperty(actions, async (all) => {
    const world = await FilesWorld.open((ms) => {
      aheadMs += ms;
    });
    try {
      for (const [method, given] of all) {
        await Reflect.apply(world[method], world, given);
        await world.compare();
      }
      await world.finish();
    } finally {
      await world.close();
    }
  });
  try {
    await fc.assert(property, { numRuns: 25, endOnFailure: true });
  } finally {
    Date.now = realNow;
  }
});

test.run();
