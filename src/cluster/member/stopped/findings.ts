/** The results of a survey and a recovery as data, and their sentences for users. */

import { messageOf, ThemisError } from '../../../runtime/base/index.js';
import { damageText } from '../../../store/core/index.js';
import type { ClusterNode, ForkedLogs, GroupLogs } from '../../replica/index.js';
import { type Staleness, stalenessText } from '../directory/handshake.js';

/** A node that does not participate with its previous data. */
export interface MissingNode {
  /** `lost`: its data is gone, damaged or old. `away`: its drive fails; its data may be intact. */
  readonly kind: 'lost' | 'away';
  readonly node: number;
  readonly cause: MissingCause;
}

const causeTexts = {
  'no folder': 'its folder is missing',
  'no node file': 'its file node is missing or damaged',
  'no identity': 'its identity is missing',
  'interrupted rejoin': 'it was interrupted while it came back',
} as const;

export type MissingCause =
  | { readonly kind: keyof typeof causeTexts }
  | { readonly kind: 'stale'; readonly staleness: Staleness }
  /** The message of a lower layer. */
  | { readonly kind: 'failure'; readonly message: string };

/** A problem that the open of a store with replicas has found. */
export type StartFinding =
  | { readonly kind: 'cluster file lost'; readonly isRewritten: boolean }
  | { readonly kind: 'old copies used' }
  /** `node lost`: a read-only store does not rebuild it. */
  | {
      readonly kind: 'node lost' | 'node away';
      readonly node: number;
      readonly cause: MissingCause;
    }
  | {
      readonly kind: 'node rejoined';
      readonly node: number;
      readonly cause: MissingCause;
      /** The folder with its old files, if it had any. */
      readonly keptIn: string | null;
    }
  | { readonly kind: 'log kept whole'; readonly node: number; readonly shard: number }
  | {
      readonly kind: 'log cut';
      readonly node: number;
      readonly shard: number;
      readonly cause: 'majority lost' | 'damage';
      readonly lastIndex: number;
    };

export function failedWith(error: unknown): MissingCause {
  return { kind: 'failure', message: messageOf(error) };
}

export function causeText(cause: MissingCause): string {
  if (cause.kind === 'stale') return stalenessText(cause.staleness);
  return cause.kind === 'failure' ? cause.message : causeTexts[cause.kind];
}

export function findingText(finding: StartFinding): string {
  switch (finding.kind) {
    case 'cluster file lost':
      return finding.isRewritten
        ? 'The file cluster was lost and was written again.'
        : 'The file cluster was lost. An open without readOnly writes it again.';
    case 'old copies used':
      return 'The store went on from old copies of its nodes; later writes are gone.';
    case 'node lost': {
      const when = 'It is rebuilt when the store is opened without readOnly';
      return `Node ${finding.node} has lost its data (${withoutAdvice(finding.cause)}). ${when}.`;
    }
    case 'node away': {
      const why = causeText(finding.cause);
      return `Node ${finding.node} takes no part, since its folder cannot be used: ${why}`;
    }
    case 'node rejoined': {
      const { node, cause, keptIn } = finding;
      const kept = keptIn === null ? '' : `; its old files lie in ${keptIn}`;
      return `Node ${node} came back without its data (${withoutAdvice(cause)})${kept}.`;
    }
    case 'log kept whole': {
      const { node, shard } = finding;
      return `Damage to the logs cost no write: node ${node} has all entries of group ${shard}.`;
    }
    case 'log cut': {
      const { node, shard, cause, lastIndex } = finding;
      const why = cause === 'damage' ? 'Damage hides how the logs ended' : 'A majority was lost';
      return (
        `${why}: group ${shard} goes on from what node ${node} has, up to entry ${lastIndex}. ` +
        'Acknowledged writes behind it may be gone.'
      );
    }
  }
}

/** The later sentences of an error say what to do, which the store does by itself. */
function withoutAdvice(cause: MissingCause): string {
  return causeText(cause).replace(/\.( [A-Z].*)?$/s, '');
}

function missingText({ node, cause }: MissingNode): string {
  return `node ${node}: ${causeText(cause)}`;
}

/** `hasRest`: an unsafe recovery has a folder to continue from. */
export function majorityLost(
  nodes: number,
  missing: readonly MissingNode[],
  hasRest = missing.length < nodes,
): ThemisError {
  const advice = hasRest
    ? "recovery: 'unsafe-recover' goes on from what is left, and may lose acknowledged writes."
    : 'No node is left to recover from.';
  const what = missing.map(missingText).join('; ');
  const hasOlderCopy = missing.some(({ cause }) => {
    return cause.kind === 'stale' && cause.staleness.kind === 'older copy';
  });
  // Starts are only counted, so a copy that was opened more often looks newer.
  const warning =
    missing.length < nodes && hasOlderCopy
      ? 'First check the links and mounts of the other nodes: the folder of a copy of this store ' +
        'that was opened separately makes the right folders look old, and a recovery would keep ' +
        "that copy's data. "
      : '';
  return new ThemisError(
    'THEMIS_UNAVAILABLE',
    `${missing.length} of ${nodes} nodes are lost, and a majority is needed (${what}). ${warning}` +
      'Put their newest folders back, or an older copy of the whole cluster; no data changed. ' +
      advice,
  );
}

export function unknownLogEnd(
  { group, node, lastIndex }: GroupLogs,
  nodes: readonly ClusterNode[],
  missing: readonly MissingNode[],
): ThemisError {
  const isAnyAway = missing.some(({ kind }) => kind === 'away');
  const damages = [
    ...missing.map(missingText),
    ...nodes.flatMap(({ self, report }) =>
      report.damages.map((damage) => `node ${self.node}: ${damageText(damage)}`),
    ),
  ];
  const advice = isAnyAway
    ? 'A node that does not open now may have them: fix what keeps it away, and open again. Or '
    : 'Put the damaged files back, or ';
  return new ThemisError(
    isAnyAway ? 'THEMIS_UNAVAILABLE' : 'THEMIS_LOG_UNKNOWN',
    `Too many logs are damaged to say how group ${group} ended (${damages.join('; ')}). The best ` +
      `one is that of node ${node}, up to entry ${lastIndex}; acknowledged writes behind it may ` +
      `be lost. ${advice}go on from that log with recovery: 'unsafe-recover'.`,
  );
}

export function forkedLogs(fork: ForkedLogs, folderOf: (node: number) => string): ThemisError {
  return new ThemisError(
    'THEMIS_FOLDER_FOREIGN',
    `${folderOf(fork.node)} has other writes than ${fork.others.map(folderOf).join(' and ')}: ` +
      'they are of copies of one store that were written separately. Is a link or mount wrong? ' +
      "Put the store's own folder back, or move the copy's away: the node then joins anew. No " +
      'data changed.',
  );
}
