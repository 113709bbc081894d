/** Queries to every node of a cluster. They need no quorum, and succeed without silent nodes. */

import { isThemisError, must, ThemisError, type ThemisEvent } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { type EventQuery, selectEvents } from '../../../runtime/events/index.ts';
import { RunDeadline, type Timers, within } from '../../../runtime/io/index.ts';
import { foreignCause, type NodeAnswer, type NodeReport } from '../../../store/contract/index.ts';
import type { RemoteNode } from './remote-node.ts';

export interface GatheredEvents {
  readonly events: ThemisEvent[];
  /** Nodes whose events are missing: they did not answer, or their release has no such call. */
  readonly missing: readonly { readonly node: number; readonly why: string }[];
}

/** A node that hangs counts as silent after `reportWaitMs`. */
export interface Patience {
  readonly timers: Timers;
  /** Added for slow links. It may grow during the wait, as connections are made. */
  readonly slackMs?: (() => number) | undefined;
}

export async function askReport(node: RemoteNode, patience?: Patience): Promise<NodeAnswer> {
  try {
    return {
      node: node.number,
      report: await (patience ? inTime(node.report(), patience) : node.report()),
    };
  } catch (error) {
    if (!isThemisError(error)) throw error;
    return { node: node.number, report: null, why: (foreignCause(error) ?? error).message };
  }
}

/**
 * Returns reports that were taken at about the same time. If a hung node has delayed the round, the
 * other nodes may have elected new leaders since they answered, so they are asked again.
 */
export async function simultaneous(
  round: Promise<NodeAnswer[]>,
  timers: Timers,
  askAgain: (node: number) => Promise<NodeAnswer> | undefined,
): Promise<NodeAnswer[]> {
  const prompt = await within(timers, limits.reportsApartMs, round);
  if (prompt !== undefined) return prompt;
  const answers = await round;
  return Promise.all(answers.map((one) => (one.report && askAgain(one.node)) ?? one));
}

/** `received` is called with each report as it arrives. */
export function askReports(
  nodes: readonly RemoteNode[],
  patience: Patience,
  received?: (report: NodeReport) => void,
): Promise<NodeAnswer[]> {
  const ask = async (node: RemoteNode): Promise<NodeAnswer> => {
    const answer = await askReport(node, patience);
    if (answer.report !== null) received?.(answer.report);
    return answer;
  };
  const byNumber = new Map(nodes.map((node) => [node.number, node]));
  return simultaneous(Promise.all(nodes.map(ask)), patience.timers, (number) => {
    return ask(must(byNumber.get(number), 'it was asked'));
  });
}

/**
 * Merges the events of all nodes that answer. A node that calls this passes its events as `own`.
 * Without `own`, throws the first error if no node answers.
 */
export async function askEvents(
  nodes: readonly RemoteNode[],
  { query, own, ...patience }: Patience & { query: EventQuery; own?: readonly ThemisEvent[] },
): Promise<GatheredEvents> {
  const failures: { node: number; error: ThemisError }[] = [];
  // The query is applied after the merge: finding duplicates needs each node's complete list.
  const asked = nodes.map((node) => {
    return inTime(node.events({ level: query.level }), patience).catch((error: unknown) => {
      if (!isThemisError(error)) throw error;
      failures.push({ node: node.number, error });
      return [];
    });
  });
  const all = (await Promise.all(asked)).flat();
  if (own === undefined && failures.length === nodes.length) throw failures[0]?.error;
  return {
    events: selectEvents([...(own ?? []), ...all], query),
    missing: failures.map(({ node, error }) => ({ node, why: error.message })),
  };
}

/** Rejects with THEMIS_UNAVAILABLE after `reportWaitMs` plus the slack. */
export function inTime<T>(answer: Promise<T>, { timers, slackMs }: Patience): Promise<T> {
  return new Promise((resolve, reject) => {
    let waitMs = limits.reportWaitMs;
    const passed = (): void => {
      const moreMs = limits.reportWaitMs + (slackMs?.() ?? 0) - waitMs;
      if (moreMs > 0) {
        waitMs += moreMs;
        deadline = new RunDeadline(timers, moreMs, passed);
        return;
      }
      const message = `It sent no answer within ${Math.floor(waitMs / 1000)} s.`;
      reject(new ThemisError('THEMIS_UNAVAILABLE', message));
    };
    let deadline = new RunDeadline(timers, waitMs, passed);
    answer.then(resolve, reject).finally(() => deadline.cancel());
  });
}
