/** Whom a round of gossip asks in a large cluster. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Gossip } from '../../../../src/cluster/member/directory/gossip.js';
import type { Introduction, MetadataCalls } from '../../../../src/protocols/metadata/index.js';

function introductionOf(address: string): Introduction {
  return { address, zone: 'z', membership: null, plan: null, heard: [], led: [], fragments: 0 };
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
    learn: async () => undefined,
  });
  for (const address of 'cdeg') gossip.receive(introductionOf(address));
  const isSilent = (answer: Introduction | undefined): boolean => answer === undefined;
  await gossip.round(2, isSilent);
  assert.is(asked.splice(0).join(''), 'bcfh');
  await gossip.round(2, isSilent);
  assert.is(asked.join(''), 'de');
});

test('large values are compressed only while every node is known to read them', async () => {
  const addresses = ['b', 'c'];
  let nowMs = 0;
  const away = { introduce: () => Promise.reject(new Error('away')) };
  const gossip = new Gossip({
    clock: { monotonicMs: () => nowMs, wallMs: () => 0 },
    links: { callsOf: () => away as Partial<MetadataCalls> as MetadataCalls },
    introduction: () => introductionOf('a'),
    addresses: () => addresses,
    learn: async () => undefined,
  });
  const afterAnswer = (address: string, featureLevel: number): boolean => {
    gossip.receive({ ...introductionOf(address), featureLevel });
    return gossip.readsCompressed;
  };
  assert.equal([afterAnswer('b', 4), afterAnswer('c', 2)], [false, false]);
  nowMs = 3_600_000;
  await gossip.round();
  assert.equal([gossip.answers.size, gossip.readsCompressed], [0, false]);
  assert.equal([afterAnswer('c', 4), afterAnswer('b', 2)], [true, false]);
});

test.run();
