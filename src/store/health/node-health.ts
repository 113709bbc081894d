/** Judges each node: its condition, and whether it may stop now. */

import { isPresent } from '../../protocols/metadata/index.ts';
import { plural } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { diskTroubleText } from '../../runtime/io/index.ts';
import type { ShardHealthReport } from '../../storage/blob/index.ts';
import type {
  ArchiveStatus,
  ClusterReport,
  GroupHealth,
  NodeHealth,
  ReplicaHealth,
  ReportedNode,
} from '../contract/index.ts';
import { isUnsurveyed, parityOf, withoutParity } from './blob-findings.ts';
import { usedGroups } from './group-health.ts';
import {
  type QuorumLeft,
  type SurveyedValues,
  type ValueNeed,
  withoutNode,
} from './without-node.ts';
import { capitalized, groupsName, named } from './words.ts';

export function judgeNodes(
  cluster: ClusterReport,
  groups: readonly GroupHealth[],
  values: readonly ShardHealthReport[],
): NodeHealth[] {
  const shards = groups.filter(({ group }) => group !== 0);
  const used = usedGroups(groups);
  const draining = drainingInOrder(cluster);
  const survey = surveyOf(cluster, shards, values);
  const parity = parityOf(cluster);
  return cluster.nodes.map((reported) => {
    const { report, why: _, ...record } = { why: '', ...reported };
    const { node } = record;
    const stopping = draining.includes(node) ? draining.slice(0, draining.indexOf(node)) : draining;
    // The survey may have missed a node that is still starting.
    const wasAsked = report?.waitsFor === undefined ? true : null;
    const { quorums, valueNeeds } = withoutNode(node, {
      groups,
      stopping,
      values: [{ ...survey, wasAsked }],
    });
    return {
      ...record,
      version: report?.version ?? null,
      ...(report !== null && { release: report.version }),
      ...conditionOf(reported, used, cluster),
      leads: shards.filter(({ leader }) => leader === node).map(({ group }) => group),
      holds: shards.filter(({ nodes }) => nodes.includes(node)).map(({ group }) => group),
      whyNotStop:
        quorumAtRisk(node, stopping, quorums) ??
        speedAtRisk(node, stopping, groups, cluster) ??
        startAtRisk(reported, cluster) ??
        archiveAtRisk(report?.archive) ??
        (report?.isDeviceFailed === true
          ? null
          : (valuesAtRisk(valueNeeds[0]?.need, survey, parity) ??
            parityAtRisk(reported, cluster, stopping))),
    };
  });
}

/**
 * The node that drained first may have been told to stop, so it goes first. Without an order each
 * would wait for the others.
 */
function drainingInOrder({ nodes }: ClusterReport): number[] {
  const sinceMs = ({ report }: ReportedNode): number => report?.drainingSinceMs ?? 0;
  return nodes
    .filter(({ report }) => report?.phase === 'draining')
    .sort((a, b) => sinceMs(a) - sinceMs(b) || a.node - b.node)
    .map(({ node }) => node);
}

function conditionOf(
  reported: ReportedNode,
  groups: readonly GroupHealth[],
  cluster: ClusterReport,
): Pick<NodeHealth, 'condition' | 'why' | 'reason'> {
  const { node, report } = reported;
  if (report === null) {
    const reason = reported.why;
    return { condition: 'silent', why: `${silenceOf([node], cluster)}: ${reason}`, reason };
  }
  const { waitsFor, notStoring } = report;
  if (waitsFor !== undefined) return { condition: 'starting', why: notServingYet(node, waitsFor) };
  if (report.isExpired === true) {
    return { condition: 'expired', why: `The certificate of node ${node} has expired.` };
  }
  if (notStoring !== undefined) {
    return { condition: 'not storing', why: `Node ${node}: ${notStoring}.` };
  }
  const having = (problem: ReplicaHealth['problem']): number[] => {
    return groups
      .filter(({ replicas }) =>
        replicas.some((one) => one.node === node && one.problem === problem),
      )
      .map(({ group }) => group);
  };
  const [cutOff, behind] = [having('cut off'), having('behind')];
  if (cutOff.length > 0) {
    const why = `Node ${node} is cut off from the leader of ${groupsName(cutOff)}.`;
    return { condition: 'cut off', why };
  }
  const damaged = report.groups.flatMap(({ group, hasLostKeys }) => (hasLostKeys ? group : []));
  if (damaged.length > 0) {
    return {
      condition: 'damaged',
      why: `Node ${node} has damaged keys in ${groupsName(damaged)}.`,
    };
  }
  if (behind.length > 0) {
    return { condition: 'behind', why: `Node ${node} has not caught up in ${groupsName(behind)}.` };
  }
  return { condition: report.phase === 'draining' ? 'draining' : 'ok', why: '' };
}

/** A node that does not store has that as its condition. */
export function diskSentences({ nodes }: ClusterReport, state: 'slow' | 'hung'): string[] {
  return nodes.flatMap(({ node, report }) => {
    if (report?.disk?.state !== state || report.notStoring !== undefined) return [];
    return `Node ${node}: ${diskTroubleText(report.disk)}.`;
  });
}

export function silenceOf(nodes: readonly number[], { embedded }: ClusterReport): string {
  const verb = `${nodes.length === 1 ? 'does' : 'do'} not ${embedded ? 'run' : 'answer'}`;
  return `${named('Node', nodes)} ${verb}`;
}

export function notServingYet(node: number, waitsFor: string): string {
  return `Node ${node} does not serve yet: ${waitsFor}.`;
}

/** `stopping`: other nodes that are about to stop. */
function quorumAtRisk(
  node: number,
  stopping: readonly number[],
  quorums: readonly QuorumLeft<GroupHealth>[],
): string | null {
  const atRisk = quorums.filter(({ needsNode }) => needsNode).map(({ group }) => group);
  if (atRisk.length === 0) return null;
  const missing = atRisk
    .flatMap(({ replicas }) => replicas)
    .filter((one) => one.node !== node && (!one.counts || stopping.includes(one.node)));
  const reasons = new Map(missing.map((one) => [one.node, one.problem ?? 'draining']));
  const texts = [...reasons].map(([other, problem]) => `${named('node', [other])}: ${problem}`);
  const subject = capitalized(groupsName(atRisk.map(({ group }) => group)));
  return `${subject} would have no majority (${texts.join(', ') || 'too few replicas'}).`;
}

/** A shard that already waits for a slow disk loses nothing, so slow disks block no repair. */
function speedAtRisk(
  node: number,
  stopping: readonly number[],
  groups: readonly GroupHealth[],
  { nodes }: ClusterReport,
): string | null {
  const slow = nodes.flatMap((one) => (one.report?.disk === undefined ? [] : one.node));
  if (slow.includes(node)) return null;
  const { quorums } = withoutNode(node, { groups, values: [], stopping: [...stopping, ...slow] });
  const atRisk = quorums.filter(({ needsNode, margin }) => needsNode && margin === -1);
  if (slow.length === 0 || atRisk.length === 0) return null;
  const subject = capitalized(groupsName(atRisk.map(({ group }) => group.group)));
  return `${subject} would wait for the slow disk of ${named('node', slow)}.`;
}

/** A start needs a majority of the nodes, also of those without replicas: see handshake.ts. */
function startAtRisk(own: ReportedNode, { nodes }: ClusterReport): string | null {
  const present = nodes.filter(isPresent);
  const silent = present.flatMap(({ node, report }) => (report === null ? node : []));
  if (own.report === null || 2 * silent.length < present.length) return null;
  const absent = named('node', silent);
  return `It could not start again: that needs a majority of all nodes (${absent}: silent).`;
}

/**
 * The writer has the unshipped restore points in memory, and a drain passes on only most of them.
 * An archive that is fenced, or has no restore point yet, has none to lose.
 */
function archiveAtRisk(archive: ArchiveStatus | undefined): string | null {
  if (archive === undefined || archive.archivedMs === null) return null;
  const { state, lagMs } = archive;
  if (state === 'standby' || state === 'fenced') return null;
  if (state !== 'failing' && lagMs <= limits.archiveLagMsMax) return null;
  const lag = `${Math.floor(lagMs / 1_000)} s`;
  return `It writes the archive, which lags by ${lag}; a stop may leave a gap in its restore points.`;
}

interface ClusterSurvey extends Omit<SurveyedValues, 'wasAsked'> {
  /** Values that cannot lose another fragment, or are getting their missing ones now. */
  readonly fragileCount: number;
}

function valuesAtRisk(
  need: ValueNeed | undefined,
  { fragileCount }: ClusterSurvey,
  parity: number,
): string | null {
  if (parity === 0) return withoutParity;
  if (need === undefined) return null;
  return need === 'fragile'
    ? `The repair of ${plural(fragileCount, 'large value')} has not ended.`
    : 'The survey of large values has not ended.';
}

/**
 * Five replicas let a second node stop. No survey shows yet what the first one takes along, if it
 * only drains or has just stopped, so the least parity has to cover both.
 */
function parityAtRisk(
  own: ReportedNode,
  cluster: ClusterReport,
  stopping: readonly number[],
): string | null {
  if ((own.report?.fragments ?? 0) === 0) return null;
  const absent = cluster.nodes.filter(isPresent).flatMap(({ node, report }) => {
    return report === null || (stopping.includes(node) && report.fragments !== 0) ? node : [];
  });
  if (absent.length < parityOf(cluster)) return null;
  return `Some large values may have no fragment to spare without ${named('node', absent)}.`;
}

/** The surveys of all shards as one. */
function surveyOf(
  cluster: ClusterReport,
  shards: readonly GroupHealth[],
  values: readonly ShardHealthReport[],
): ClusterSurvey {
  // A repair that waits for a silent node, or has failed, must not hold up maintenance for ever.
  const answers = cluster.nodes.filter(isPresent).every(({ report }) => report !== null);
  const exposed = values.filter(({ redundancyLeft, status }) => {
    return redundancyLeft === 0 || (answers && status === 'REBUILDING');
  });
  const fragileCount = exposed.reduce((sum, { documentsDegraded }) => sum + documentsDegraded, 0);
  const isLost = values.some(({ documentsUnrecoverable }) => documentsUnrecoverable > 0);
  const isSurveyed = !isUnsurveyed(cluster, shards);
  return { isSurveyed, isFragile: fragileCount > 0, isLost, fragileCount };
}
