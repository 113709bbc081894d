/** Explains to the operator why a starting node finds no leaders, and what to do. */

import { isPresent } from '../../../protocols/metadata/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { missingText } from '../../../storage/wal/index.ts';
import { damageText } from '../../../store/core/index.ts';
import type { NodeEngine } from '../../replica/index.ts';
import { otherNodes } from '../directory/known-nodes.ts';
import type { NodeContext } from '../directory/node-context.ts';

export const recoveryAdvice =
  'if most nodes have lost data for good, stop all and run themis cluster recover';

export function whyEndLost(directory: string, { node }: NodeEngine): string {
  const { missing } = node.report;
  const what = missing.length === 0 ? 'its end is missing' : missingText(missing);
  return (
    `its log in ${directory} is incomplete (${what}), and no other node leads. Put the missing ` +
    `files back and start it again, or start the other nodes; ${recoveryAdvice}`
  );
}

/** The returned function gives the current reason; it names causes only after `leaderWaitMs`. */
export function whyLeaderless(node: NodeContext, engine: NodeEngine): () => string {
  const { clock } = node.environment;
  const sinceMs = clock.monotonicMs();
  return () => {
    const isLate = clock.monotonicMs() - sinceMs >= limits.leaderWaitMs;
    const causes = isLate ? causesOf(node, engine) : [];
    if (causes.length === 0) return 'its shards have no leaders yet';
    return (
      `its shards find no leaders (${causes.join('; ')}). Each needs a majority of replicas with ` +
      `their data: start missing nodes, and put missing files back; ${recoveryAdvice}`
    );
  };
}

function causesOf({ record, gossip }: NodeContext, engine: NodeEngine): string[] {
  const others = otherNodes(record.current)
    .filter(isPresent)
    .filter(({ node }) => !engine.hears(node));
  const unheard = others.map(({ node, address }) => {
    const answer = gossip.answers.get(address);
    if (answer === undefined) return `node ${node} does not answer`;
    return answer.heard.includes(node) ? [] : `node ${node} takes no part, and its checks say why`;
  });
  const { report, areEndsKnown } = engine.node;
  const damages = report.damages.slice(-1).map(damageText);
  if (report.missing.length > 1) damages.push(missingText(report.missing));
  if (damages.length === 0 && !areEndsKnown) damages.push('earlier damage hides how its log ended');
  const findings = engine.node.findings.map((finding) => finding.replace(/\.$/, ''));
  const causes = [...damages, ...findings, ...unheard.flat()];
  const isUnled = engine
    .openGroups()
    .some(({ role, leader }) => role !== 'none' && leader === null);
  return causes.length === 0 && isUnled ? ['the checks of the other nodes may say why'] : causes;
}
