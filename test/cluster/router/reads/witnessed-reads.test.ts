/** Which answers of followers prove a read, and what slow or failing followers cost. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { WitnessedReads } from '../../../../src/cluster/router/reads/witnessed-reads.ts';
import { ShardLeader } from '../../../../src/cluster/router/routes/shard-leader.ts';
import { must, ThemisError } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { pause } from '../../../../src/runtime/io/index.ts';
import type {
  NodeLink,
  ShardService,
  WitnessAnswer,
} from '../../../../src/store/contract/index.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';

const agreed: WitnessAnswer = { incarnation: 1, boot: 1, ballot: 5 };
/** The leader's round with its followers. */
const roundMs = 2;

interface Follower {
  answer: WitnessAnswer | ThemisError;
  delayMs: number;
  link: NodeLink;
  questions: number;
}

/** Node 1 leads, in virtual time. Followers answer in the order of their numbers. */
class Shard {
  readonly clock = new ManualClock();
  readonly #timers = { ...memoryTimers(this.clock), defer: queueMicrotask };
  readonly #followers = new Map<number, Follower>();
  readonly #reads = new WitnessedReads({ clock: this.clock, timers: this.#timers });
  readonly #route: ShardLeader;
  voters: number[];

  constructor(replicas: number) {
    this.voters = Array.from({ length: replicas }, (_, at) => at + 1);
    const services = this.voters.map((node) => this.#service(node));
    const deps = { timers: this.#timers, keepAlive: () => () => undefined, leaderWaitMs: 1_000 };
    this.#route = new ShardLeader({ ...deps, group: 1, services: () => services });
    this.#route.suggest(1);
  }

  static async withWitnesses(replicas: number): Promise<Shard> {
    const shard = new Shard(replicas);
    await shard.read(2);
    assert.is(await shard.read(1), 0, 'the race has chosen witnesses');
    return shard;
  }

  at(node: number): Follower {
    return must(this.#followers.get(node), 'the node exists');
  }

  start(): Promise<boolean> {
    const read = this.#reads.read(this.#route, (leader, confirms) => {
      return leader.readKey({ isEntry: false, confirms }, Buffer.from('key'));
    });
    return read.then(({ isConfirmed }) => isConfirmed);
  }

  async wait<T>(work: Promise<T>): Promise<T> {
    let isOver = false;
    const ended = work.finally(() => {
      isOver = true;
    });
    for (;;) {
      for (let turn = 0; turn < 40; turn++) await null;
      if (isOver) return ended;
      this.clock.advance(1);
    }
  }

  /** Reads one after the other, and returns how many reads the leader has confirmed. */
  async read(count: number): Promise<number> {
    let confirmed = 0;
    for (let at = 0; at < count; at++) confirmed += Number(await this.wait(this.start()));
    return confirmed;
  }

  #service(node: number): ShardService {
    const follower: Follower = { answer: agreed, delayMs: 0, link: 'direct', questions: 0 };
    this.#followers.set(node, follower);
    const played: Partial<ShardService> = {
      node,
      get link() {
        return follower.link;
      },
      readKey: async ({ confirms }) => {
        if (confirms) await pause(this.#timers, roundMs);
        const voters = this.voters.map((one) => ({ ...agreed, node: one }));
        const entry = { value: undefined, version: 0, expiresMs: 0 };
        return { ...entry, isConfirmed: confirms, ballot: agreed.ballot, voters };
      },
      witness: async () => {
        const { answer, delayMs } = follower;
        follower.questions++;
        if (delayMs > 0) await pause(this.#timers, delayMs);
        if (answer instanceof ThemisError) throw answer;
        return [answer];
      },
    };
    return played as ShardService;
  }
}

const failure = new ThemisError('THEMIS_UNAVAILABLE', 'It is down.');
const changes: Record<string, (shard: Shard) => unknown> = {
  'has promised a later ballot': (shard) => (shard.at(2).answer = { ...agreed, ballot: 6 }),
  'has lost its folder': (shard) => (shard.at(2).answer = { ...agreed, incarnation: 2 }),
  'was replaced by a copy': (shard) => (shard.at(2).answer = { ...agreed, boot: 0 }),
  'has failed': (shard) => (shard.at(2).answer = failure),
  'is late': (shard) => (shard.at(2).delayMs = 1_000_000),
  'votes no more': (shard) => shard.voters.splice(1, 1, 9),
  'is too few for the new voters': (shard) => shard.voters.push(9),
  'follows a leader that removes itself': (shard) => shard.voters.shift(),
};

for (const [name, change] of Object.entries(changes)) {
  test(`the leader confirms one read if a witness ${name}, and others take over`, async () => {
    for (const replicas of [3, 5]) {
      const shard = await Shard.withWitnesses(replicas);
      change(shard);
      assert.is(await shard.read(1), 1, `${replicas} replicas`);
      await shard.read(2);
      assert.is(await shard.read(10), 0, `${replicas} replicas`);
    }
  });
}

test('a witness behind a relay is not asked', async () => {
  const shard = await Shard.withWitnesses(3);
  Object.assign(shard.at(2), { link: 'relayed', questions: 0 });
  assert.is(await shard.read(10), 0);
  Object.assign(shard.at(3), { link: 'relayed', questions: 0 });
  assert.is(await shard.read(10), 10);
  assert.equal([shard.at(2).questions, shard.at(3).questions], [0, 0]);
});

test('a read shares only a question that is sent after it has begun', async () => {
  const shard = await Shard.withWitnesses(3);
  const witness = Object.assign(shard.at(2), { delayMs: 1, questions: 0 });
  const early = Promise.all([shard.start(), shard.start()]);
  await shard.wait(Promise.resolve());
  assert.is(witness.questions, 1);
  witness.answer = { ...agreed, ballot: 6 };
  assert.equal(await shard.wait(Promise.all([early, shard.start()])), [[false, false], true]);
});

test('slow followers delay one read', async () => {
  const shard = await Shard.withWitnesses(3);
  for (const node of [2, 3]) shard.at(node).delayMs = 20;
  const beganMs = shard.clock.monotonicMs();
  assert.is(await shard.read(200), 200);
  assert.is(shard.clock.monotonicMs() - beganMs, 200 * roundMs + limits.witnessLateMs);
});

test('followers that fail are asked once in a while', async () => {
  const shard = new Shard(3);
  for (const node of [2, 3]) shard.at(node).answer = failure;
  assert.is(await shard.read(100), 100);
  assert.is(shard.at(2).questions, 1);
  shard.at(2).answer = agreed;
  shard.clock.advance(limits.witnessRestMs);
  await shard.read(100);
  assert.is(await shard.read(1), 0);
});

test.run();
