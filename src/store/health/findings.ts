/** The findings that nodes report. They are data, so that those of several nodes can be joined. */

import { limits } from '../../runtime/config/index.ts';
import type { ReportedFinding } from '../contract/index.ts';
import { groupsName, named } from './words.ts';

export function asFinding(text: string): ReportedFinding {
  return { kind: 'sentence', text };
}

/** Joins the problems that nodes share, so that one cause hides no other. */
export function joinShared(findings: readonly ReportedFinding[]): ReportedFinding[] {
  const groups = Map.groupBy(findings, (one) => (one.kind === 'shared' ? one.problem : one));
  return [...groups].map(([key, same]) => {
    if (typeof key !== 'string') return key;
    const nodes = same.flatMap((one) => (one.kind === 'shared' ? one.nodes : []));
    return { kind: 'shared', nodes: [...new Set(nodes)], problem: key };
  });
}

export function findingSentence(one: ReportedFinding): string {
  return one.kind === 'sentence' ? one.text : `${named('Node', one.nodes)}: ${one.problem}`;
}

export function stuckCommitsText(groups: readonly number[]): string {
  return (
    `A commit in ${groupsName(groups)} has been unfinished for over ` +
    `${limits.stuckCommitMs / 1000} s, and may lock its keys: see themis transaction list.`
  );
}

/**
 * Guarantees that are weaker on this installation. They are no faults: the verdict ignores them.
 * `kernel`: the name of the kernel in use; `subject`: "This store", or "Node 2".
 */
export function caveatsOf(kernel: string, subject: string): string[] {
  // A node that has not opened its folder reports no kernel.
  if (kernel === '' || kernel.startsWith('addon/')) return [];
  return [
    `${subject} runs without the addon, so LevelDB's blocks are verified at open but not at each ` +
      'read: a bit that flips on disk meanwhile can hide a key, or bring back an older value. ' +
      'Install the addon; see docs/INSTALL.md.',
  ];
}

export const inMemoryOnly = 'This store is in memory: its entries end with the process.';
