/** Updates of the stored membership share writes, and none takes effect before it is durable. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { MembershipRecord } from '../../../../src/cluster/member/directory/membership-record.ts';
import { foundingTopology, type NodeMembership } from '../../../../src/protocols/metadata/index.ts';

function recordOf(isWritable: boolean) {
  const first: NodeMembership = {
    ...foundingTopology(['a:1'], 1),
    ...{ clusterId: '', groups: 2, founders: 1, revision: 0, starts: [] },
    phase: 'member',
    self: { node: 1, incarnation: 1, boot: 1 },
  };
  const written: number[] = [];
  const record = new MembershipRecord(first, async ({ revision }) => {
    assert.ok(record.membership.revision < revision);
    written.push(revision);
    if (!isWritable) throw new Error('full');
  });
  const raise = (revision: number) => {
    return record.update((own) => (own && own.revision < revision ? { ...own, revision } : own));
  };
  return { record, written, raise };
}

test('updates that wait together are one write', async () => {
  const { record, written, raise } = recordOf(true);
  await Promise.all([1, 2, 3, 2].map(raise));
  assert.equal([written, record.membership.revision], [[3], 3]);
});

test('a failed write fails the updates that need it, and no other', async () => {
  const { record, raise } = recordOf(false);
  const ends = await Promise.allSettled([0, 1, 1, 0].map(raise));
  assert.equal(
    ends.map(({ status }) => status),
    ['fulfilled', 'rejected', 'rejected', 'fulfilled'],
  );
  assert.is(record.membership.revision, 0);
});

test.run();
