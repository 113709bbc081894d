/** Whether a node without peers can serve from its folder; decided before it writes a record. */

import { shardTitle } from '../../protocols/metadata/index.js';
import { ThemisError } from '../../runtime/base/index.js';
import { type Backend, damageText } from '../../store/core/index.js';
import type { ClusterNode } from './cluster-node.js';
import { canContinue } from './group-logs.js';

/** Why only another node could make up for what the folder lacks, or null. */
export function whyHelpless(
  node: ClusterNode,
  backend: Pick<Backend, 'kernel' | 'random'>,
  directory: string,
): ThemisError | null {
  const host = node.hosts.find(({ group }) => !canContinue({ backend, nodes: [node] }, group));
  if (host === undefined) return null;
  const damages = node.report.damages.map((damage) => ` ${damageText(damage)}.`).join('');
  const message =
    `${shardTitle(host.group)} gets no leader: its log may lack acknowledged writes.${damages} ` +
    `Put the missing files back, or go on from what is left: themis cluster recover ${directory}.`;
  return new ThemisError('THEMIS_LOG_UNKNOWN', message);
}
