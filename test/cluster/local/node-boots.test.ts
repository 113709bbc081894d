/** Who is known to have started later than its files say, by what the members remember. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { newestBoots } from '../../../src/cluster/local/node-boots.js';
import { isOlderStart, type NodeBoot } from '../../../src/metadata/index.js';
import type { ClusterManifest, MemberFile } from '../../../src/node/cluster-folder.js';

const clusterId = new Uint8Array(16).fill(9);
const manifest: ClusterManifest = {
  clusterId,
  state: 'created',
  isTakenOver: false,
  nodes: 3,
  groups: 2,
  incarnations: [1, 1, 1],
};

const boots = (...pairs: readonly (readonly [number, number])[]): NodeBoot[] =>
  pairs.map(([incarnation, boot]) => ({ incarnation, boot }));

function member(node: number, incarnation: number, heard: readonly NodeBoot[]): MemberFile {
  return { clusterId, node, incarnation, nodes: 3, groups: 2, heard };
}

const seen = boots([1, 4], [1, 5], [1, 6]);
const rows: readonly {
  readonly what: string;
  readonly incarnations?: readonly number[];
  readonly members: readonly (MemberFile | null)[];
  readonly newest: readonly NodeBoot[];
}[] = [
  {
    what: 'nobody remembers anything',
    members: [null, null, null],
    newest: boots([1, 0], [1, 0], [1, 0]),
  },
  {
    what: 'the newest that anybody heard of counts, whoever it was',
    members: [
      member(1, 1, seen),
      member(2, 1, boots([1, 2], [1, 9], [1, 2])),
      member(3, 1, boots([1, 7], [1, 1], [1, 1])),
    ],
    newest: boots([1, 7], [1, 9], [1, 6]),
  },
  {
    what: 'a later incarnation begins its boots anew',
    members: [member(1, 1, seen), member(2, 2, boots([1, 4], [2, 1], [1, 6])), null],
    newest: boots([1, 4], [2, 1], [1, 6]),
  },
  {
    what: 'a member is at least what it says of itself, the file cluster may be older',
    members: [null, member(2, 3, []), null],
    newest: boots([1, 0], [3, 0], [1, 0]),
  },
  {
    what: 'the file cluster knows of an incarnation that its node has not begun',
    incarnations: [1, 2, 1],
    members: [member(1, 1, seen), null, null],
    newest: boots([1, 4], [2, 0], [1, 6]),
  },
  {
    what: 'members of another cluster know nothing of this one',
    members: [{ ...member(1, 7, boots([7, 7])), clusterId: new Uint8Array(16) }, null, null],
    newest: boots([1, 0], [1, 0], [1, 0]),
  },
  {
    what: 'a copy of a peer says what it heard, but nothing of the node in whose place it lies',
    members: [member(2, 5, seen), null, null],
    newest: seen,
  },
];

for (const { what, incarnations = manifest.incarnations, members, newest } of rows) {
  test(what, () => {
    assert.equal(newestBoots({ ...manifest, incarnations }, members), newest);
  });
}

test('a start is older by its incarnation first, then by its boot', () => {
  const ordered = boots([1, 3], [1, 4], [2, 1], [2, 9], [3, 0]);
  for (const [i, a] of ordered.entries()) {
    for (const [j, b] of ordered.entries()) assert.is(isOlderStart(a, b), i < j);
  }
});

test.run();
