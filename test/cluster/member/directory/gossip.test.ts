/** Whom a round of gossip asks in a large cluster. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Gossip } from '../../../../src/cluster/member/directory/gossip.ts';
import type { Introduction, MetadataCalls } from '../../../../src/protocols/metadata/index.ts';
import { featureLevel } from '../../../../src/protocols/metadata/index.ts';

function introductionOf(address: string): Introduction {
  return {
    address,
    zone: 'z',
    membership: null,
    plan: null,
    heard: [],
    led: [],
    fragments: 0,
    featureLevel,
  };
}

test('a round asks its share of the nodes, and once each of those that are awaited', async () => {
  const asked: string[] = [];
  const callsOf = (address: string) => {
    const introduce = async (): Promise<Introduction> => {
      asked.push(address);
      return introductionOf(address);
    };
    return { introduce } as Partial<MetadataCalls> as MetadataCalls;
  };
  const gossip = new Gossip({
    clock: { monotonicMs: () => 0, wallMs: () => 0 },
    links: { callsOf },
    introduction: () => introductionOf('a'),
    addresses: () => [...'bcdefgh'],
    level: () => featureLevel,
    learn: async () => undefined,
  });
  for (const address of 'cdeg') gossip.receive(introductionOf(address));
  const isSilent = (answer: Introduction | undefined): boolean => answer === undefined;
  await gossip.round(2, isSilent);
  assert.is(asked.splice(0).join(''), 'bcfh');
  await gossip.round(2, isSilent);
  assert.is(asked.join(''), 'de');
});

test('a node whose release cannot run in the cluster is refused, with the step', async () => {
  const levels: Record<string, number> = { b: 6, c: 7, d: featureLevel + 1 };
  let level = 7;
  const callsOf = (address: string) => {
    const introduce = async () => ({
      ...introductionOf(address),
      featureLevel: levels[address] ?? 0,
    });
    return { introduce } as Partial<MetadataCalls> as MetadataCalls;
  };
  const gossip = new Gossip({
    clock: { monotonicMs: () => 0, wallMs: () => 0 },
    links: { callsOf },
    introduction: () => introductionOf('a'),
    addresses: () => [...'bcd'],
    level: () => level,
    learn: async ({ address }) => assert.is.not(address, 'b'),
  });
  await gossip.round();
  assert.equal([...gossip.answers.keys()], ['c', 'd']);
  assert.match(gossip.refusals.get('b') ?? '', 'Stop all nodes and upgrade them');
  level = featureLevel;
  await gossip.round();
  assert.equal([...gossip.reached], ['d']);
  assert.match(gossip.refusals.get('c') ?? '', 'Upgrade that node');
});

test.run();
