/** Which copies count, stay and go, and where missing fragments are rebuilt. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { FragmentCopy } from '../../../src/storage/blob/fragment-hosts.ts';
import type { Manifest } from '../../../src/storage/blob/manifest.ts';
import { chooseTargets, planStripe, planValue } from '../../../src/storage/blob/stripe-plan.ts';

const states = { '': 'sound', L: 'leaving', D: 'damaged', O: 'offline' } as const;

/** A stripe of 2+1 as `a,b b -`: the places of each fragment, with a letter for their state. */
function withCopies(...stripes: readonly string[]) {
  const code = { blob: 7, data: 2, parity: 1, stripeBytes: 100, length: 100 * stripes.length };
  return {
    manifest: code as Manifest,
    targets: () => [0, 1, 2, 3],
    copies: ({ stripe, number }: { stripe: number; number: number }): FragmentCopy[] => {
      const copies = stripes[stripe]?.split(' ')[number]?.match(/\d[LDO]?/g) ?? [];
      return copies.map((copy) => {
        return { place: Number(copy[0]), state: states[copy.slice(1) as keyof typeof states] };
      });
    },
  };
}

/** Copies; spare; the place of each fragment after the repair; the places of deleted copies. */
const table: Readonly<Record<string, readonly [string, number, string, string]>> = {
  'a whole stripe': ['0 1 2', 1, '0 1 2', ''],
  'a missing fragment goes to a free place': ['0 - 2', 0, '0 1 2', ''],
  'a damaged one is rebuilt where it was': ['0 3D 2', 0, '0 3 2', '3'],
  'a copy on a failed device does not count': ['0 9O 2', 0, '0 1 2', '9'],
  'an offline copy beside a sound one is left alone': ['9O,0 1 2', 1, '0 1 2', ''],
  'two fragments on one place count once': ['0 1 1', 0, '0 1 2', '1'],
  'a copy on a leaving node counts, and moves': ['0 9L 2', 1, '0 1 2', '9'],
  'the copy on a place of its own stays': ['1,3 1 2', 1, '3 1 2', '1'],
  'fragments without a choice choose first': ['0,1 0 1,2', 1, '1 0 2', '0 1'],
  'too few fragments are left': ['- - 2', -1, '0 1 2', ''],
};

for (const [name, [copies, spare, places, deleted]] of Object.entries(table)) {
  test(name, () => {
    const plan = planStripe(withCopies(copies), 0);
    const targets = chooseTargets(plan, [0, 1, 2, 3]);
    const after = plan.fragments.map(({ number, kept }) => kept?.place ?? targets.get(number));
    const surplus = plan.fragments.flatMap((one) => one.surplus.map(({ place }) => place));
    assert.equal([plan.spare, after.join(' '), surplus.join(' ')], [spare, places, deleted]);
  });
}

test('a fragment for which no place is free has no target', () => {
  assert.equal(chooseTargets(planStripe(withCopies('0 - -'), 0), [0, 1]), new Map([[1, 1]]));
});

test('stripes that need work are listed, least redundancy first', () => {
  const plans = planValue(withCopies('0,3 1 2', '0 1 2', '0 - 2', '- - 2'));
  assert.equal(
    plans.map(({ stripe }) => stripe),
    [3, 2, 0],
  );
});

test.run();
