/**
 * The calls of a scan below feature level 6. Their answers name the voters without boot numbers,
 * which a witness needs. So a caller has these leaders confirm by a round.
 */
import { harmless } from '../../../runtime/base/index.js';
import type {
  RangeLeaders,
  RangesRequest,
  ReplicaPromise,
  ShardService,
} from '../../../store/contract/index.js';

export function confirmedByLeaders(request: RangesRequest): RangesRequest {
  const shards = request.shards.map((shard) => ({ ...shard, confirms: true }));
  return { ...request, shards, promisesOf: [] };
}

/** Marks the answer to a request of `confirmedByLeaders`. */
export function asConfirmed<Answer extends RangeLeaders>(answer: Answer): Answer {
  return { ...answer, leaders: answer.leaders.map((one) => ({ ...one, isConfirmed: true })) };
}

/** An earlier client asks the nodes of its scan for their promises in other shards. */
export async function withPromises<Answer>(
  answer: Promise<Answer>,
  serviceAt: (shard: number) => ShardService,
  { promisesOf }: RangesRequest,
): Promise<Answer & { readonly promises: (ReplicaPromise | null)[] }> {
  const asked = promisesOf.map(async (shard) => serviceAt(shard).promised());
  const found = asked.map((one) => one.catch(harmless('the client has the leader confirm')));
  const [answered, ...promises] = await Promise.all([answer, ...found]);
  return { ...answered, promises: promises.map((one) => one ?? null) };
}
