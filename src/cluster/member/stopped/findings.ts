/** The nodes that a survey finds missing, and the errors of a refused start or recovery. */

import { ThemisError } from '../../../runtime/base/index.ts';
import { damageText } from '../../../store/core/index.ts';
import type { ClusterNode, ForkedLogs, GroupLogs } from '../../replica/index.ts';

/** A node that does not participate with its previous data. */
export interface MissingNode {
  /** `lost`: its data is gone, damaged or old. `away`: its drive fails; its data may be intact. */
  readonly kind: 'lost' | 'away';
  readonly node: number;
  readonly why: string;
  /** Another node has stored a newer start of this node. */
  readonly isOlderCopy?: true;
}

function missingText({ node, why }: MissingNode): string {
  return `node ${node}: ${why}`;
}

/** `hasRest`: an unsafe recovery has a folder to continue from. */
export function majorityLost(
  nodes: number,
  missing: readonly MissingNode[],
  hasRest = missing.length < nodes,
): ThemisError {
  const advice = hasRest
    ? "recovery: 'unsafe-recover' goes on from what is left, and may lose acknowledged writes."
    : 'No node is left to recover from: otherwise restore a backup or the archive into a new folder.';
  const what = missing.map(missingText).join('; ');
  const hasOlderCopy = missing.some(({ isOlderCopy }) => isOlderCopy);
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
