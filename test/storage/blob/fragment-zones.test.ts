/** Fragments against the best spread over zones. A failure prints its seed and its layout. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOfCluster } from '../../../src/cluster/replica/values/cluster-code.ts';
import { must, ThemisError } from '../../../src/runtime/base/index.ts';
import { DeviceChoice } from '../../../src/storage/blob/device-choice.ts';
import type { FragmentCopy } from '../../../src/storage/blob/fragment-hosts.ts';
import type { Manifest } from '../../../src/storage/blob/manifest.ts';
import { chooseTargets, planValue } from '../../../src/storage/blob/stripe-plan.ts';
import { type StripeDeps, StripeWrite } from '../../../src/storage/blob/stripe-write.ts';
import * as fc from '../../fixtures/properties.ts';
import { layouts, leastLosses, lossesOf, shapeOf } from '../../fixtures/zone-layouts.ts';

function codeOf(layout: string, replicas = 3) {
  return codeOfCluster(shapeOf(layout, replicas));
}

/** The nodes that store a stripe, counted from 0. */
function put(layout: string, blob: number, refusing: number | null = null): number[] {
  const usual = { path: '', role: 'active', state: 'healthy', isWritable: true } as const;
  const devices = [...layout].map((zone, number) => ({ ...usual, isFull: false, number, zone }));
  const stored: number[] = [];
  const append: StripeDeps['devices']['append'] = (device, ...rest) => {
    if (device !== refusing) stored.push(device);
    rest[4](device === refusing ? new ThemisError('THEMIS_DEVICE_FAILED', 'refused') : null);
  };
  const ignore = () => undefined;
  new StripeWrite(
    { code: codeOf(layout), blob, stripe: 0, offset: 0 },
    {
      devices: { append, canWithdraw: () => false },
      choice: new DeviceChoice({ devices }),
      slab: { bytes: Buffer.of() },
    },
    { sufficient: ignore, insufficient: ignore, answered: ignore },
  ).place(100);
  return stored;
}

test('a put has the best spread, also when a node refuses its fragment', async () => {
  const property = fc.property(layouts(3, 9), fc.nat(), fc.nat(12), (layout, blob, refusing) => {
    const { data, parity } = codeOf(layout);
    const willing = [...layout].filter((_, node) => node !== refusing);
    const stored = put(layout, blob, refusing).map((node) => layout[node]);
    assert.is(lossesOf(stored), leastLosses(willing, Math.min(data + parity, willing.length)));
  });
  await fc.assert(property, { numRuns: 300 });
});

test('with five replicas a value written with two nodes away can lose two more', async () => {
  const property = fc.property(layouts(5, 9), (layout) => {
    const { data, parity, spare } = codeOf(layout, 5);
    assert.ok(spare === 2 && parity >= 2 && data + spare <= layout.length - 2);
  });
  await fc.assert(property);
});

test('with three zones the code is the widest that survives the loss of any', async () => {
  const property = fc.property(layouts(3, 9), (layout) => {
    const { data, parity } = codeOf(layout);
    const usual = codeOf('a'.repeat(layout.length));
    const survives = (k: number) => Number(leastLosses([...layout], k + parity)[0]) <= parity;
    assert.is(parity, usual.parity);
    if (new Set(layout).size < 3) assert.is(data, usual.data);
    else assert.ok(survives(data) && (data === usual.data || !survives(data + 1)));
  });
  await fc.assert(property, { numRuns: 300, examples: [['aaaabc']] });
});

test('the nodes of a zone take its fragments equally often', () => {
  for (const layout of ['aaabc', 'aaabbbccc']) {
    const stored = Array.from({ length: 90 }, (_, blob) => put(layout, blob)).flat();
    const [first, ...others] = [0, 1, 2].map((node) => stored.filter((one) => one === node).length);
    assert.equal(others, [first, first]);
  }
});

interface Stripe {
  readonly layout: string;
  /** The nodes that have each fragment. */
  readonly copies: number[][];
  readonly leaving?: number;
  readonly refusing?: number;
  readonly blob?: number;
}

/** Repairs once; returns the number of fragments written, or null if the stripe needs no work. */
function repair({ layout, copies, leaving, refusing = -1, blob = 7 }: Stripe): number | null {
  const targets = [...[...layout].keys()].filter((node) => node !== leaving);
  const zones = {
    zoneOf: (at: number) => layout[at],
    refusing: new Set([refusing]),
    canMove: true,
  };
  const shape = { blob, data: 1, parity: copies.length - 1, stripeBytes: 100, length: 100 };
  const [plan] = planValue({
    manifest: shape as Manifest,
    zones,
    targets: () => targets,
    copies: ({ number }) =>
      must(copies[number], 'each fragment').map((place): FragmentCopy => {
        return { place, state: place === leaving ? 'leaving' : 'sound' };
      }),
  });
  if (plan === undefined) return null;
  const chosen = chooseTargets(plan, targets, zones);
  for (const { number, kept, surplus } of plan.fragments) {
    const place = must(kept?.place ?? chosen.get(number), 'a node is free');
    assert.not(
      surplus.some((copy) => copy.place === place),
      'the new copy is not deleted',
    );
    copies[number] = [place];
  }
  return chosen.size;
}

test('from any placement, repair and handover come to rest at the best spread', async () => {
  const placements = fc.array(fc.array(fc.nat(8), { maxLength: 2 }), {
    minLength: 2,
    maxLength: 8,
  });
  const property = fc.property(layouts(3, 9), placements, fc.nat(12), fc.nat(), (...drawn) => {
    const [layout, placed, leaving, blob] = drawn;
    const copies = placed.slice(0, layout.length - 1).map((nodes) => {
      return [...new Set(nodes.filter((node) => node < layout.length))];
    });
    const stripe = { layout, copies, leaving, blob };
    // The first repair makes it whole, and the second moves.
    const [, , third] = [repair(stripe), repair(stripe), repair(stripe)];
    assert.is(third, null);
    assert.is(new Set(copies.flat()).size, copies.length);
    const staying = [...layout].filter((_, node) => node !== leaving);
    const losses = lossesOf(copies.flat().map((node) => layout[node]));
    assert.is(losses, leastLosses(staying, copies.length));
  });
  await fc.assert(property, { numRuns: 500 });
});

test('a rebuilt fragment goes to the emptiest zone, unless the node there refuses', () => {
  const after = (more: Partial<Stripe>) => {
    const stripe = { layout: 'aaabc', copies: [[0], [1], [3], []], ...more };
    return [repair(stripe), stripe.copies.join('')];
  };
  assert.equal(after({}), [1, '0134']);
  assert.equal(after({ refusing: 4 }), [1, '0132']);
  assert.equal(after({ copies: [[0], [1], [3], [2, 4]] }), [0, '0134'], 'an interrupted move');
});

test.run();
