/** The redundancy of large values, for every count of nodes and replicas. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOfCluster, keptCode } from '../../../../src/cluster/replica/values/cluster-code.ts';
import type { Code } from '../../../../src/storage/blob/index.ts';
import * as fc from '../../../fixtures/properties.ts';
import { layouts, leastLosses, shapeOf } from '../../../fixtures/zone-layouts.ts';

const shape = (nodes: number, replicas = 3) => shapeOf('a'.repeat(nodes), replicas);
const textOf = ({ data, parity }: Code): string => `${data}+${parity}`;

function parsed(text: string): Code {
  const [data = 0, parity = 0] = text.split('+').map(Number);
  return { data, parity };
}

/** By replicas, from one node on: the code, and after it the nodes that a put needs. */
const table = {
  3: '1+1:1 1+1:2 1+2:2 1+2:2 2+2:3 3+2:4 3+3:4 4+3:5 4+4:5 5+4:6 5+5:6',
  5: '1+1:1 1+1:2 1+2:2 1+3:2 1+4:3 1+4:3 2+4:4 3+4:5 4+4:6 5+4:7 5+5:7',
};
/** The same for release 0.6.0, whose values are still stored. */
const released = {
  3: '1+1:1 1+1:2 1+2:2 2+1:3 2+2:3 3+2:4 3+3:4 4+3:5 4+4:5 5+4:6 5+5:6',
  5: '1+1:1 1+1:2 1+2:2 1+2:2 1+2:3 2+2:4 3+3:5 4+3:6 4+4:6 5+4:7 5+5:7',
};

function rowsOf(line: string) {
  return line.split(' ').map((cell, at) => {
    const [code = '', needed] = cell.split(':');
    return { nodes: at + 1, code: parsed(code), needed: Number(needed) };
  });
}

for (const replicas of [3, 5] as const) {
  test(`the codes for ${replicas} replicas`, () => {
    const cells = rowsOf(released[replicas]).map(({ nodes, code: old, needed }) => {
      const code = codeOfCluster(shape(nodes, replicas));
      assert.ok(code.parity >= old.parity, `${nodes} nodes are as safe as in 0.6.0`);
      assert.ok(code.data + code.spare <= needed, `a put needs no more of ${nodes} nodes`);
      return `${textOf(code)}:${code.data + code.spare}`;
    });
    assert.is(cells.join(' '), table[replicas]);
  });

  test(`with ${replicas} replicas a further node never makes a large value less safe`, () => {
    for (let nodes = 2; nodes <= 255; nodes++) {
      const { data, parity } = codeOfCluster(shape(nodes, replicas));
      assert.ok(parity >= Math.min(nodes, replicas) - 1, `${nodes} nodes: as a small value`);
      assert.ok(parity >= codeOfCluster(shape(nodes - 1, replicas)).parity, `${nodes} nodes`);
      assert.ok(data + parity <= nodes, `${nodes} nodes have room`);
    }
  });
}

test('every value of a default code is kept as safe as a small one, in any cluster', async () => {
  const lines = [...Object.values(table), ...Object.values(released)];
  const codes = fc.constantFrom(...lines.flatMap(rowsOf).map(({ code }) => code));
  const replicaCounts = fc.constantFrom(3, 5);
  const property = fc.property(codes, layouts(2, 9), replicaCounts, (stored, layout, replicas) => {
    const now = shapeOf(layout, replicas);
    const own = codeOfCluster(now);
    const { data, parity } = keptCode(stored, now);
    assert.ok(parity >= Math.min(layout.length, replicas) - 1, 'as safe as a small value');
    assert.ok(parity >= Math.min(stored.parity, own.parity), 'no parity is given up');
    assert.ok(data + parity <= layout.length, 'each fragment has a node');
    const ofZone = Number(leastLosses([...layout], data + parity)[0]);
    assert.ok(new Set(layout).size < 3 || ofZone <= parity, 'it survives the loss of any zone');
    assert.is(keptCode(own, now), own, 'a new value needs no copies');
  });
  await fc.assert(property, { numRuns: 1_000 });
});

test('a code that the user chose stays, and so does a safe one that lacks a lost node', () => {
  const chosen = { mode: 'PARITY', data: 2, parity: 1 } as const;
  const kept = [
    keptCode(parsed('2+1'), shape(5), chosen),
    keptCode(parsed('1+0'), shape(5), { mode: 'NONE' }),
    keptCode(parsed('1+1'), shape(5), { mode: 'MIRROR', copies: 2 }),
    keptCode(parsed('4+4'), { ...shape(7), lost: 2 }),
    keptCode(parsed('2+2'), { ...shape(3), lost: 2 }),
  ];
  assert.is(kept.map(textOf).join(' '), '2+1 1+0 1+1 4+4 1+2');
});

test.run();
