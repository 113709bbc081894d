/** Questions to every node of a cluster. They need no quorum, and a silent node fails none. */
import { isThemisError, type ThemisError } from '../base/index.js';
import { type EventQuery, selectEvents, type ThemisEvent } from '../events/index.js';
import type { NodeAnswer } from '../shard/index.js';
import type { RemoteNode } from './remote-node.js';

export interface GatheredEvents {
  readonly events: ThemisEvent[];
  /** Nodes that gave none, because they are silent or run version 0.1. */
  readonly missing: readonly { readonly node: number; readonly why: string }[];
}

export async function askReport(node: RemoteNode): Promise<NodeAnswer> {
  try {
    return { node: node.number, report: await node.report() };
  } catch (error) {
    if (!isThemisError(error)) throw error;
    return { node: node.number, report: null, why: error.message };
  }
}

/**
 * `own`: the events of the asking node. Without them, throws the error of the first node if none
 * answers.
 */
export async function askEvents(
  nodes: readonly RemoteNode[],
  query: EventQuery,
  own?: readonly ThemisEvent[],
): Promise<GatheredEvents> {
  const failures: { node: number; error: ThemisError }[] = [];
  // Only complete lists show which events of different nodes are the same.
  const asked = nodes.map((node) => {
    return node.events({ level: query.level }).catch((error: unknown) => {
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
