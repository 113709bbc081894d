/**
 * Reads a range at one point in time, in one round trip. The client keeps a committed version of
 * each shard from an earlier answer. Each leader reads the range, unless a key of it is locked or
 * was written after that version. So all answers held at the instant when the calls were sent.
 * Witnesses prove that the leaders still led at that instant (witnessed-reads.ts).
 *
 * Each node gets one call, and merges the shards that it leads (store/contract/node-ranges.ts).
 * The same call asks the node as a witness of the other shards.
 */

import type { TrackedPoint } from '../../../protocols/transaction/index.ts';
import {
  closingError,
  harmless,
  must,
  probe,
  SkippedTries,
  ThemisError,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type {
  RangeLeader,
  RangeLeaders,
  RangesRequest,
  ShardService,
} from '../../../store/contract/index.ts';
import type { ShardLeader } from '../routes/shard-leader.ts';
import { type LeaderCheck, Question, type WitnessedReads } from './witnessed-reads.ts';

/** The state that a client keeps between its scans. Those that skip their try pause the shards. */
export class ScanPoints extends SkippedTries {
  /** By shard. */
  readonly points = new Map<number, TrackedPoint>();
  readonly witnessed: WitnessedReads;

  constructor(witnessed: WitnessedReads) {
    super(limits.skippedTriesMax);
    this.witnessed = witnessed;
  }
}

export type ShardsOfNode = Omit<RangesRequest, 'range' | 'count'>;

export interface LeaderRound<Answer> {
  readonly leaders: readonly ShardLeader[];
  /** One for each of `leaders`. */
  readonly services: readonly ShardService[];
  readonly scans: ScanPoints;
  /** Calls one node. The services are its leading replicas. */
  readonly ask: (services: readonly ShardService[], shards: ShardsOfNode) => Promise<Answer>;
  readonly isRefusal: (answer: Answer) => boolean;
  /** Gets the answers of a round that has failed. */
  readonly discard?: (answer: Answer) => void;
}

export interface AnswerOfNode<Answer> {
  readonly shards: readonly ScannedShard[];
  readonly answer: Answer;
}

interface ScannedShard {
  readonly leader: ShardLeader;
  readonly service: ShardService;
  readonly check: LeaderCheck;
}

type NodeCall<Answer> = AnswerOfNode<Promise<Answer>>;

/** Rejects with THEMIS_TRANSACTION_CONFLICT if a node refuses. */
export async function askLeaders<Answer extends RangeLeaders>(
  round: LeaderRound<Answer>,
): Promise<AnswerOfNode<Answer>[]> {
  const { leaders, services, scans, isRefusal, discard } = round;
  const carried = new Map<number, Question>();
  for (const { node } of services) if (!carried.has(node)) carried.set(node, new Question());
  const all = services.map((service, at): ScannedShard => {
    const leader = must(leaders[at], 'a service has its leader');
    return { leader, service, check: scans.witnessed.check(leader, service, carried) };
  });
  const byNode = Map.groupBy(all, ({ service }) => service.node);
  const calls = Array.from(byNode, ([node, shards]) => {
    return callNode(round, shards, must(carried.get(node), 'a call has its question'));
  });
  try {
    const answers = await Promise.all(calls.map(unlessDeposed));
    if (answers.some(isRefusal)) {
      throw new ThemisError('THEMIS_TRANSACTION_CONFLICT', 'The range was written meanwhile.');
    }
    const answered = calls.map(({ shards }, at) => ({ shards, answer: answers[at] as Answer }));
    const proofs = answered.flatMap(({ shards, answer }) => {
      return shards.flatMap((shard, at) => whenProved(shard, leaderAt(answer, at)) ?? []);
    });
    if (proofs.length > 0) await Promise.all(proofs);
    return answered;
  } catch (error) {
    for (const { check } of all) check.abandon?.();
    for (const { answer } of calls) answer.then(discard, harmless('the first error counts'));
    throw error;
  }
}

function callNode<Answer extends RangeLeaders>(
  { leaders, scans, ask }: LeaderRound<Answer>,
  shards: readonly ScannedShard[],
  question: Question,
): NodeCall<Answer> {
  const services = shards.map(({ service }) => service);
  const answer = ask(services, {
    leadsAll: shards.length === leaders.length,
    shards: shards.map(({ service: { group }, check: { confirms } }) => {
      return { shard: group, since: scans.points.get(group) ?? null, confirms };
    }),
    promisesOf: question.shards,
  }).then((opened) => {
    question.answers = opened.witnessed ?? [];
    for (const [at, { group }] of services.entries()) scans.points.set(group, leaderAt(opened, at));
    return opened;
  });
  return { shards, answer };
}

/** The node's answer. Rejects as soon as one of its shards has another leader. */
function unlessDeposed<Answer>({ shards, answer }: NodeCall<Answer>): Promise<Answer> {
  const each = shards.map(({ leader, service }) => leader.unlessDeposed(service, answer));
  return each.length > 1 ? Promise.race(each) : (each[0] ?? answer);
}

export function leaderAt({ leaders }: RangeLeaders, at: number): RangeLeader {
  return must(leaders[at], 'each shard has an answer');
}

/** Null if the leadership is proved already. Without enough witnesses, the leader confirms it. */
function whenProved(shard: ScannedShard, answer: RangeLeader): Promise<void> | null {
  const { leader, service, check } = shard;
  const { isConfirmed, ballot, version } = answer;
  if (!isConfirmed) probe('scan left to witnesses');
  const proved = check.proves(answer);
  if (proved === true) return null;
  return Promise.resolve(proved).then((isProved) => {
    if (isProved) return;
    // A call would open the connection again.
    if (leader.isClosed) throw closingError();
    const tracked = { ballot, version, keys: [], spans: [] };
    const confirmed = service.commits.checkReads({ tracked });
    return leader.unlessDeposed(service, confirmed);
  });
}
