/** Random blocks, memberships and messages of every type, for tests of codecs. */
import {
  blockOf,
  type EntryBlock,
  type EntryDraft,
  type EntryName,
  type Envelope,
  entryKinds,
  type Membership,
} from '../../../src/protocols/consensus/index.ts';
import type { Message } from '../../../src/protocols/consensus/message.ts';
import type { RandomStream } from '../../../src/runtime/io/index.ts';
import { portableKernel } from '../../../src/runtime/kernel/index.ts';

export const clusterId = new Uint8Array(16).map((_, i) => 3 * i + 1);

export const messageTypes = [
  'heartbeat',
  'prepare',
  'promise',
  'nack',
  'fetch',
  'entries',
  'accept',
  'accepted',
  'refused',
  'transfer',
  'snapshot',
  'snapshotProgress',
  'rangeQuery',
  'rangeAnswer',
] as const satisfies readonly Message['type'][];

/** Small numbers, and ones that need all 53 bits. */
export function randomNumber(random: RandomStream): number {
  return random.chance(0.5)
    ? random.below(1000)
    : random.below(2 ** 21) * 2 ** 32 + random.below(2 ** 32);
}

export function randomBytes(random: RandomStream, length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  random.fill(bytes);
  return bytes;
}

export function randomDraft(random: RandomStream): EntryDraft {
  const kinds = Object.values(entryKinds);
  return {
    kind: kinds[random.below(kinds.length)] ?? entryKinds.command,
    payload: randomBytes(random, random.below(40)),
    client: random.chance(0.5) ? 0 : randomNumber(random),
    clientSequence: random.below(2 ** 32),
  };
}

export function randomBlock(random: RandomStream, previous?: EntryName): EntryBlock {
  const drafts = Array.from({ length: 1 + random.below(4) }, () => randomDraft(random));
  const { below } = { below: (bound: number) => random.below(bound) };
  const name = previous ?? {
    index: randomNumber(random) >>> 1,
    ballot: randomNumber(random),
    chain: randomNumber(random),
  };
  return blockOf(name, name.ballot + below(1000), drafts, portableKernel);
}

export function randomMembership(random: RandomStream): Membership {
  const members = [];
  for (let node = 1; node <= 255; node++) {
    if (!random.chance(0.02)) continue;
    const role = random.chance(0.5) ? ('voter' as const) : ('learner' as const);
    members.push({ node, incarnation: randomNumber(random), role });
  }
  const removed = Array.from({ length: random.below(4) }, () => ({
    node: 1 + random.below(255),
    incarnation: randomNumber(random),
  }));
  return { epoch: randomNumber(random), members, removed };
}

export function randomEnvelope(random: RandomStream, type: Message['type']): Envelope {
  return {
    from: { node: 1 + random.below(255), incarnation: randomNumber(random) },
    to: 1 + random.below(255),
    toIncarnation: randomNumber(random),
    message: randomMessage(random, type),
  };
}

function randomMessage(random: RandomStream, type: Message['type']): Message {
  const next = () => randomNumber(random);
  const common = { group: random.below(2 ** 32), ballot: next() };
  switch (type) {
    case 'heartbeat': {
      const heard = Array.from({ length: 255 }, (_, i) => i + 1).filter(() => random.chance(0.03));
      const [boot, sequence, echo] = [next(), next() % 2 ** 48, next() % 2 ** 48];
      const pace = ([undefined, 'usual', 'resting'] as const)[sequence % 3];
      const marks = { ...(pace && { pace }), ...(echo % 2 === 0 && ({ isBusy: true } as const)) };
      return { type, boot, sequence, echo, heard, fit: random.chance(0.5), ...marks };
    }
    case 'prepare':
      return { ...common, type, lastBallot: next(), lastIndex: next(), commitIndex: next() };
    case 'promise':
      return { ...common, ...randomPromise(random) };
    case 'nack':
      return { ...common, type, promised: next() };
    case 'fetch':
      return { ...common, type, first: next(), last: next() };
    case 'entries':
      return { ...common, type, first: next(), last: next(), blocks: randomRun(random) };
    case 'accept': {
      const block = random.chance(0.7) ? randomBlock(random) : null;
      const { index, ballot, chain } = block?.previous ?? {
        index: next(),
        ballot: next(),
        chain: next(),
      };
      const previous = { previousIndex: index, previousBallot: ballot, previousChain: chain };
      return { ...common, ...previous, type, block, commitIndex: next(), round: next() };
    }
    case 'accepted':
      return { ...common, type, durableIndex: next(), commitIndex: next(), round: next() };
    case 'refused':
      return { ...common, type, round: next(), commitIndex: next(), lastIndex: next() };
    case 'transfer':
      return { ...common, type };
    case 'snapshot':
      return { ...common, ...randomPart(random) };
    case 'snapshotProgress':
      return { ...common, type, index: next(), receivedBytes: next(), installed: true };
    case 'rangeQuery':
    case 'rangeAnswer':
      return { ...common, type, id: next(), body: randomBytes(random, random.below(60)) };
  }
}

function randomPart(random: RandomStream) {
  const bytes = randomBytes(random, random.below(60));
  const offset = random.below(1000);
  return {
    type: 'snapshot' as const,
    index: randomNumber(random),
    entryBallot: randomNumber(random),
    chain: randomNumber(random),
    offset,
    totalBytes: offset + bytes.length + random.below(100),
    checksum: random.u32(),
    bytes,
  };
}

function randomPromise(random: RandomStream) {
  const holes = [];
  let at = 1;
  for (let i = random.below(4); i > 0; i--) {
    const first = at + random.below(10);
    const last = first + random.below(10);
    holes.push({ first, last });
    at = last + 1;
  }
  return {
    type: 'promise' as const,
    firstIndex: randomNumber(random),
    lastBallot: randomNumber(random),
    lastIndex: at + random.below(50),
    commitIndex: randomNumber(random),
    tailKnown: random.chance(0.5),
    holes,
  };
}

/** Blocks that follow each other, with gaps here and there. */
function randomRun(random: RandomStream): EntryBlock[] {
  const blocks: EntryBlock[] = [];
  let previous: EntryName = { index: random.below(100), ballot: 5, chain: 7 };
  for (let i = random.below(4); i > 0; i--) {
    const block = randomBlock(random, previous);
    blocks.push(block);
    previous = block.last;
    if (random.chance(0.3)) previous = { ...previous, index: previous.index + 3 };
  }
  return blocks;
}
