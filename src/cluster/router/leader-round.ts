/**
 * Reads a range at one point in time, in one round trip. The client keeps a committed version of
 * each shard from an earlier answer. Each leader reads the range, unless a key of it is locked or
 * was written after that version. So all answers held at the instant when the calls were sent.
 *
 * Each node gets one call, and merges the shards that it leads. A node that leads all of them needs
 * no earlier version: it takes their committed versions within one tick.
 *
 * The same round trip confirms the leaders: nodes that are called anyway report the ballot that
 * they have promised for the other shards. A leader with too few such voters confirms by itself.
 */

import type { TrackedPoint } from '../../protocols/transaction/index.js';
import { groupBy, harmless, must, SkippedTries, ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type {
  LeaderPoints,
  OpenedRange,
  RangesRequest,
  ReplicaPromise,
  ShardService,
} from '../../store/contract/index.js';
import type { ShardLeader } from './shard-leader.js';

/** The state that a client keeps between its scans. Those that skip their try pause the shards. */
export class ScanPoints extends SkippedTries {
  /** By shard. */
  readonly points = new Map<number, TrackedPoint>();

  constructor() {
    super(limits.skippedTriesMax);
  }
}

export type ShardsOfNode = Omit<RangesRequest, 'range' | 'count'>;

export interface LeaderRound<Answer> {
  readonly leaders: readonly ShardLeader[];
  /** One for each of `leaders`. */
  readonly services: readonly ShardService[];
  readonly scans: ScanPoints;
  /** Calls one node. The services are its replicas, with the leading ones first. */
  readonly ask: (services: readonly ShardService[], shards: ShardsOfNode) => Promise<Answer>;
  readonly isRefusal: (answer: Answer) => boolean;
  /** Gets the answers of a round that has failed. */
  readonly discard?: (answer: Answer) => void;
}

export interface AnswerOfNode<Answer> {
  readonly led: readonly ScannedShard[];
  readonly answer: Answer;
}

interface ScannedShard {
  readonly leader: ShardLeader;
  readonly service: ShardService;
  /** The followers that confirm the leader; null if it confirms by itself. */
  readonly witnesses: readonly ShardService[] | null;
}

/** The call to one node. */
interface NodeCall<Answer> {
  readonly led: readonly ScannedShard[];
  readonly witnessed: readonly ShardService[];
  readonly answer: Promise<Answer>;
}

/** Rejects with THEMIS_TRANSACTION_CONFLICT if a node refuses. */
export async function askLeaders<Answer extends LeaderPoints>(
  round: LeaderRound<Answer>,
): Promise<AnswerOfNode<Answer>[]> {
  const { leaders, services, isRefusal, discard } = round;
  const called = new Set(services.map(({ node }) => node));
  const shards = services.map((service, at): ScannedShard => {
    const leader = must(leaders[at], 'a service has its leader');
    return { leader, service, witnesses: witnessesOf(leader, service, called) };
  });
  const witnesses = groupBy(
    shards.flatMap((shard) => shard.witnesses ?? []),
    ({ node }) => node,
  );
  const calls = Array.from(
    groupBy(shards, ({ service }) => service.node),
    ([node, led]) => callNode(round, led, witnesses.get(node) ?? []),
  );
  try {
    const answers = await Promise.all(calls.map(unlessDeposed));
    if (answers.some(isRefusal)) {
      throw new ThemisError('THEMIS_TRANSACTION_CONFLICT', 'The range was written meanwhile.');
    }
    if (witnesses.size > 0) await confirmByWitnesses(calls, answers);
    return calls.map(({ led }, at) => ({ led, answer: answers[at] as Answer }));
  } catch (error) {
    for (const { answer } of calls) answer.then(discard, harmless('the first error counts'));
    throw error;
  }
}

function callNode<Answer extends LeaderPoints>(
  { leaders, scans, ask }: LeaderRound<Answer>,
  led: readonly ScannedShard[],
  witnessed: readonly ShardService[],
): NodeCall<Answer> {
  const answer = ask([...led.map(({ service }) => service), ...witnessed], {
    hasAll: led.length === leaders.length,
    led: led.map(({ service: { group }, witnesses }) => {
      return {
        shard: group,
        since: scans.points.get(group) ?? null,
        confirms: witnesses === null,
      };
    }),
    witnessed: witnessed.map(({ group }) => group),
  }).then((opened) => {
    for (const [at, { service }] of led.entries()) {
      scans.points.set(service.group, leaderAt(opened, at).point);
    }
    return opened;
  });
  return { led, witnessed, answer };
}

/** The node's answer. Rejects as soon as one of its shards has another leader. */
function unlessDeposed<Answer>({ led, answer }: NodeCall<Answer>): Promise<Answer> {
  return Promise.race(led.map(({ leader, service }) => leader.unlessDeposed(service, answer)));
}

export function leaderAt({ leaders }: LeaderPoints, at: number): Omit<OpenedRange, 'cursor'> {
  return must(leaders[at], 'each shard has an answer');
}

/** A leader with too few agreeing witnesses confirms by itself. */
async function confirmByWitnesses(
  calls: readonly NodeCall<unknown>[],
  answers: readonly LeaderPoints[],
): Promise<void> {
  const promised = new Map<ShardService, ReplicaPromise | null | undefined>();
  for (const [node, { witnessed }] of calls.entries()) {
    for (const [at, witness] of witnessed.entries())
      promised.set(witness, answers[node]?.promises[at]);
  }
  const confirmed = calls.flatMap(({ led }, node) => {
    return led.flatMap(({ leader, service, witnesses }, at) => {
      if (witnesses === null) return [];
      const { point, voters } = leaderAt(must(answers[node], 'each node has answered'), at);
      const agreeing = voters.filter((voter) => {
        const witness = witnesses.find((one) => one.node === voter.node);
        const own = witness && promised.get(witness);
        const agrees = own?.incarnation === voter.incarnation && own.ballot === point.ballot;
        return agrees || voter.node === service.node;
      });
      if (2 * agreeing.length > voters.length) return [];
      return [leader.unlessDeposed(service, confirm(service, point))];
    });
  });
  await Promise.all(confirmed);
}

/** Followers at nodes that are called anyway, enough for a majority with the leader; else null. */
function witnessesOf(
  { services }: ShardLeader,
  leader: ShardService,
  called: ReadonlySet<number>,
): ShardService[] | null {
  const needed = Math.floor(services.length / 2);
  const others = services.filter(({ node }) => node !== leader.node && called.has(node));
  return others.length < needed ? null : others.slice(0, needed);
}

function confirm({ commits }: ShardService, point: OpenedRange['point']): Promise<void> {
  return commits.checkReads({ keys: [], ranges: [], tracked: { ...point, keys: [], spans: [] } });
}
