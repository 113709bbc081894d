/**
 * Leads the nodes of a cluster through the steps of an erasure (member/erasure/node-erasure.ts).
 * It stops after a step that found a node down or a replica behind: that replica may need the logs
 * which the later steps would delete.
 */

import { isThemisError, messageOf, must } from '../../runtime/base/index.ts';
import type { ErasureWaits } from '../../store/contract/index.ts';
import {
  type BusyValues,
  type ErasureAnswer,
  type ErasureRequest,
  type ErasureStart,
  type ErasureStep,
  erasureSteps,
  type Obstacle,
  stopsErasure,
} from '../../store/contract/index.ts';

export interface ErasingNode {
  readonly number: number;
  erase(request: ErasureRequest): Promise<ErasureAnswer>;
}

export interface ClusterErasure {
  readonly nodes: readonly ErasingNode[];
  readonly waits: ErasureWaits;
  /** Ships the log to an archive that belongs to no node. */
  readonly flushArchive?: () => Promise<void> | undefined;
}

/** Resolves with all that has held the erasure back. Throws if the caller lacks the right. */
export async function eraseNodes(erasure: ClusterErasure): Promise<Obstacle[]> {
  const { nodes } = erasure;
  const obstacles: Obstacle[] = [];
  const starts = new Map<number, ErasureStart>();
  let busy: BusyValues = { written: [], used: [] };
  const ask = async (node: ErasingNode, step: ErasureStep): Promise<ErasureAnswer[]> => {
    const start = starts.get(node.number);
    try {
      const isFirst = step === 'begin' || start === undefined;
      const answer = await (isFirst ? begin(node, erasure) : node.erase({ step, start, busy }));
      starts.set(node.number, answer.start);
      obstacles.push(...answer.obstacles.map((one) => ({ ...one, node: node.number })));
      return [answer];
    } catch (error) {
      obstacles.push({ ...obstacleOf(error), node: node.number });
      return [];
    }
  };
  const askAll = async (step: ErasureStep) =>
    (await Promise.all(nodes.map((node) => ask(node, step)))).flat();
  for (const step of erasureSteps) {
    if (step === 'archive') await erasure.flushArchive?.();
    const answers = await askAll(step);
    let members = membersIn(answers);
    // During an election no answer has the members. The step `confirm` changes nothing.
    await erasure.waits.until('replica', async () => {
      const isSettled = () => members.size > 0 || obstacles.some(stopsErasure);
      if (!isSettled()) members = membersIn(await askAll('confirm'));
      return isSettled();
    });
    if (!obstacles.some(stopsErasure)) obstacles.push(...unaskedNodes(nodes, members));
    if (obstacles.some(stopsErasure)) break;
    busy = {
      written: answers.flatMap((answer) => answer.busy.written),
      used: answers.flatMap((answer) => answer.busy.used),
    };
  }
  return obstacles;
}

/** Only the leader of the metadata shard knows all nodes, and whether a shard is being split. */
function membersIn(answers: readonly ErasureAnswer[]): Set<number> {
  return new Set(answers.flatMap((answer) => answer.members ?? []));
}

function unaskedNodes(asked: readonly ErasingNode[], members: Set<number>): Obstacle[] {
  if (members.size === 0) {
    return [{ cause: 'replica', shard: 0, why: 'The metadata shard has no leader; wait for one.' }];
  }
  for (const { number } of asked) members.delete(number);
  return [...members].map((node) => ({
    cause: 'node',
    node,
    why: 'It is down, or has just joined.',
  }));
}

/** Waits for a node that is starting. */
async function begin(node: ErasingNode, { waits }: ClusterErasure): Promise<ErasureAnswer> {
  let answer: Promise<ErasureAnswer> | undefined;
  await waits.until('node', () => {
    answer = node.erase({ step: 'begin' });
    const isFinal = (error: unknown) => !isThemisError(error, 'THEMIS_UNAVAILABLE');
    return answer.then(() => true, isFinal);
  });
  return must(answer, 'the node was asked');
}

function obstacleOf(error: unknown): Obstacle {
  if (!isThemisError(error)) throw error;
  const { code } = error;
  if (code === 'THEMIS_PERMISSION_DENIED' || code === 'THEMIS_UNAUTHENTICATED') throw error;
  const why = `It is down or has failed; start it, or remove it. ${messageOf(error)}`;
  return { cause: 'node', why };
}
