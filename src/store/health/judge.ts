/**
 * The one verdict: `health()`, the status commands, readiness, gauges and the admin API show it.
 *
 *   failed     a part of the data cannot be read or written
 *   degraded   all data is available, and there is a finding
 *   healthy    otherwise
 */
import { replicasWantedIn } from '../../protocols/metadata/index.ts';
import { plural } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { sumOfReports } from '../../storage/blob/index.ts';
import {
  type ClusterReport,
  type GroupHealth,
  type Health,
  type HealthReport,
  type NodeHealth,
  type ReportedFinding,
  type SingleReport,
  sumOfAudits,
} from '../contract/index.ts';
import { clusterActivities, repairActivities } from './activities.ts';
import { applicationFindings, judgeApplications } from './application-health.ts';
import {
  awaitedForValues,
  blobFindings,
  hasFragments,
  isUnsurveyed,
  parityOf,
  unsurveyed,
  withoutParity,
} from './blob-findings.ts';
import { caveatsOf, findingSentence, joinShared } from './findings.ts';
import { judgeGroups, usedGroups } from './group-health.ts';
import { diskSentences, judgeNodes, silenceOf } from './node-health.ts';
import { capitalized, groupsName, named } from './words.ts';
import { judgeZones, zoneCaveats, zoneFinding } from './zone-health.ts';

/** The values of the gauge themis_health_verdict. */
export const verdictCodes = { healthy: 0, degraded: 1, failed: 2 } as const;

// The verdict of a cluster is shown to callers without a role, and its events are not.
const keysInEvents = 'The events name the keys: themis cluster events --level error.';

export function judge(report: HealthReport): Health {
  return report.kind === 'single' ? judgeSingle(report) : judgeCluster(withNewestDirectory(report));
}

function verdictOf(isFailed: boolean, findings: readonly string[]): Health['verdict'] {
  if (isFailed) return 'failed';
  return findings.length === 0 ? 'healthy' : 'degraded';
}

function judgeSingle({
  isFailed,
  hasLostKeys,
  caveats,
  devices,
  values,
  audit,
  ...report
}: SingleReport): Health {
  const findings = [...report.findings, ...blobFindings(devices, values)];
  const verdict = verdictOf(isFailed || sumOfReports(values).status === 'FAILED', findings);
  const wording = worded(findings, (causes) => {
    if (verdict !== 'healthy') return `${capitalized(verdict)}: ${causes}`;
    return report.slowDisk ? `Healthy, but ${report.slowDisk}.` : 'Healthy; every check passed.';
  });
  const activities = repairActivities(values, []);
  const facts = { findings, caveats, devices, shards: values, ...(audit && { audit }) };
  const damage = hasLostKeys && { damagedShards: [1] };
  return {
    verdict,
    ...wording,
    mayFail: 0,
    ...facts,
    ...damage,
    nodes: [],
    groups: [],
    activities,
  };
}

function judgeCluster(cluster: ClusterReport): Health {
  const { embedded, replicasWanted } = cluster;
  const values = valueReports(cluster);
  const sum = sumOfReports(values);
  const groups = judgeGroups(cluster);
  const nodes = judgeNodes(cluster, groups, values);
  const used = usedGroups(groups);
  const having = (...conditions: NodeHealth['condition'][]) =>
    nodes.filter(({ condition }) => conditions.includes(condition));
  const numbers = having('silent').map(({ node }) => node);
  const damagedShards = shardsWithLostKeys(cluster);
  const outages = [...outagesOf(used), ...lostKeys(damagedShards), ...awaitedKeys(cluster)];
  const reported = cluster.nodes.flatMap(({ report: one }) => one?.problems ?? []);
  const applications = judgeApplications(cluster);
  const problemsWith = (ofNodes: readonly ReportedFinding[]): string[] => [
    ...having('starting', 'expired', 'not storing', 'cut off').map(({ why }) => why),
    ...diskSentences(cluster, 'hung'),
    ...ofNodes.map(findingSentence),
    // After the findings, which may have its cause.
    ...having('damaged', 'behind').map(({ why }) => why),
    ...applicationFindings(applications),
    ...missingReplicas(used, cluster),
    ...lackOfNodes(cluster),
    ...unequalLogs(cluster),
  ];
  const notes = embedded?.notes ?? [];
  const whichKeys = sum.status === 'FAILED' ? [keysInEvents] : [];
  const ofValues = [...blobFindings([], [sum], awaitedForValues(nodes, values)), ...whichKeys];
  const isUncounted = hasFragments(cluster) && isUnsurveyed(cluster, groups);
  if (isUncounted && ofValues.length + outages.length === 0) ofValues.push(unsurveyed);
  const silent = having('silent').map(({ why }) => why);
  const criticalZones = judgeZones(cluster, used);
  const ofZones = criticalZones.map(zoneFinding);
  const findings = distinct(notes, silent, problemsWith(reported), outages, ofValues, ofZones);
  const verdict = verdictOf(outages.length > 0 || sum.status === 'FAILED', findings);
  const parity = isUncounted ? 0 : parityOf(cluster);
  const spares = [...used.map(({ mayFail }) => mayFail), sum.redundancyLeft ?? Infinity, parity];
  const mayFail = verdict === 'failed' ? 0 : Math.max(0, Math.min(...spares, nodes.length));
  const silence = numbers.length > 0 ? [`${silenceOf(numbers, cluster)}.`] : [];
  const causes = distinct(silence, problemsWith(joinShared(reported)), ofValues, notes, ofZones);
  const lost = sum.status === 'FAILED' ? [...ofValues.slice(0, 1), ...whichKeys] : [];
  const spare = `${mayFail || 'no'} ${numbers.length > 0 ? 'further ' : ''}node${mayFail > 1 ? 's' : ''} may fail`;
  const size = `${plural(nodes.length, 'node')}, ${plural(used.filter(({ group }) => group > 0).length, 'shard')}`;
  const { problemsInSentenceMax: most } = limits;
  const wordings = {
    healthy: worded([], () => `Healthy: ${size}; ${spare}.`),
    degraded: worded(causes, (text) => `${text} All data is available; ${spare}.`, most),
    failed: worded(distinct(outages, lost, causes), (text) => text, most),
  };
  return {
    verdict,
    ...wordings[verdict],
    mayFail,
    ...(replicasWanted && { replicasWanted }),
    ...(criticalZones.length > 0 && { criticalZones }),
    ...(damagedShards.length > 0 && { damagedShards }),
    findings,
    caveats: clusterCaveats(cluster),
    devices: [],
    shards: values,
    nodes,
    groups,
    activities: [
      ...clusterActivities({ cluster, groups, nodes }),
      ...repairActivities(values, numbers),
    ],
    ...auditOf(cluster),
    ...(applications.length > 0 && { applications }),
  };
}

function valueReports({ nodes }: ClusterReport): Health['shards'] {
  const all = nodes.flatMap(({ report }) => report?.shards ?? []);
  return all.sort((a, b) => Number(a.shardId) - Number(b.shardId));
}

function clusterCaveats(cluster: ClusterReport): string[] {
  const { embedded, nodes } = cluster;
  const own =
    embedded?.caveats ??
    nodes.flatMap(({ node, report }) => caveatsOf(report?.kernel ?? '', `Node ${node}`));
  const isExposed = parityOf(cluster) === 0 && nodes.length > 1;
  return [
    ...own,
    ...diskSentences(cluster, 'slow'),
    ...(isExposed ? [withoutParity] : []),
    ...replicaCaveats(cluster),
    ...zoneCaveats(cluster),
  ];
}

function auditOf({ nodes }: ClusterReport): Pick<Health, 'audit'> {
  const audits = nodes.flatMap(({ report }) => report?.audit ?? []);
  return audits.length === 0 ? {} : { audit: sumOfAudits(audits) };
}

function outagesOf(groups: readonly GroupHealth[]): string[] {
  const cannot = (what: string, isStopped: (group: GroupHealth) => boolean): string[] => {
    const numbers = groups.filter(isStopped).map(({ group }) => group);
    return numbers.length === 0 ? [] : [`${capitalized(groupsName(numbers))} cannot be ${what}.`];
  };
  return [
    ...cannot('read or written', ({ isReadable }) => !isReadable),
    ...cannot('written', ({ isReadable, isWritable }) => isReadable && !isWritable),
  ];
}

/** Only a leader's loss fails calls: a follower may merely be cut off from its sound peers. */
function shardsWithLostKeys({ nodes }: ClusterReport): number[] {
  const replicas = nodes.flatMap(({ report }) => report?.groups ?? []);
  const leaders = replicas.filter(({ role, hasLostKeys }) => role === 'leader' && hasLostKeys);
  return [...new Set(leaders.map(({ group }) => group))].sort((a, b) => a - b);
}

function lostKeys(numbers: readonly number[]): string[] {
  if (numbers.length === 0) return [];
  const lost = `No replica can give some damaged keys of ${groupsName(numbers)}.`;
  return [`${lost} ${keysInEvents} Waiting does not help: see docs/run/RECOVERY.md.`];
}

/** Keys that a leader cannot read, although a repair may still give them back. */
function awaitedKeys({ nodes }: ClusterReport): string[] {
  const replicas = nodes.flatMap(({ report }) => report?.groups ?? []);
  return replicas.flatMap(({ group, role, restore }) => {
    if (role !== 'leader' || restore?.step !== 'asking' || restore.peers.length === 0) return [];
    const keys = `Some damaged keys of ${groupsName([group])} cannot be read yet`;
    return `${keys}: their repair waits for ${named('node', restore.peers)}.`;
  });
}

/** Groups whose replicas are still being created, as while nodes join. */
function missingReplicas(groups: readonly GroupHealth[], cluster: ClusterReport): string[] {
  const takers = cluster.nodes.filter(({ isSpare }) => !isSpare);
  const possible = Math.min(replicasWantedIn(cluster), takers.length);
  const short = groups
    .filter(({ replicas, nodes: placed }) => {
      const present = replicas.filter(({ isVoter, problem }) => isVoter && problem !== 'copying');
      return present.length < Math.max(placed.length, possible);
    })
    .map(({ group }) => group);
  return short.length === 0 ? [] : [`Not all replicas of ${groupsName(short)} are in place yet.`];
}

/** Several nodes may report the same finding. */
function distinct(...findings: (readonly string[])[]): string[] {
  return [...new Set(findings.flat())];
}

/** `frame` makes a sentence of the text of some causes. */
function worded(
  all: readonly string[],
  frame: (causes: string) => string,
  causesMax = all.length,
): Pick<Health, 'sentence' | 'causes' | 'summary'> {
  const causes = all.slice(0, causesMax);
  const rest = all.length - causes.length;
  const further = rest > 0 ? [`(${plural(rest, 'further finding')}.)`] : [];
  const sentence = frame([...causes, ...further].join(' '));
  return { sentence, causes, summary: frame(causes[0] ?? '') };
}

/** Only folders of old clusters can differ: a new node adopts the cluster's size. */
function unequalLogs({ nodes }: ClusterReport): string[] {
  const known = nodes.flatMap(({ node, report }) => {
    return report?.segmentBytes === undefined ? [] : { node, bytes: report.segmentBytes };
  });
  const limited = new Set(known.map(({ bytes }) => Math.min(bytes, limits.fullSegmentBytes)));
  if (limited.size < 2) return [];
  const sizes = known.map(({ node, bytes }) => `node ${node}: ${bytes}`).join(', ');
  return [
    `The nodes have unequal segmentBytes (${sizes}), and a long write ends those that it ` +
      'does not fit. Empty the folder of each odd one in turn, and start it with the common size.',
  ];
}

/**
 * The directory reaches nodes and clients at different times. A judge with an old copy would take a
 * replica that was given up for one that is missing, so it uses the newest copy in the reports.
 */
function withNewestDirectory(cluster: ClusterReport): ClusterReport {
  const [newest] = cluster.nodes
    .flatMap(({ report }) => report?.directory ?? [])
    .sort((a, b) => b.revision - a.revision);
  if (newest === undefined) return cluster;
  const placed = new Map(newest.placed.map(([shard, ...nodes]) => [shard, nodes]));
  return {
    ...cluster,
    replicasWanted: newest.replicasWanted,
    nodes: cluster.nodes.map((one) => {
      return { ...one, ...newest.departing.find(({ node }) => node === one.node) };
    }),
    shards: cluster.shards.map((one) => ({ ...one, nodes: placed.get(one.shard) ?? one.nodes })),
  };
}

/** Three replicas are only a default, so a cluster of one or two nodes gets no finding. */
function lackOfNodes(cluster: ClusterReport): string[] {
  const wanted = replicasWantedIn(cluster);
  const { length } = cluster.nodes.filter(({ isSpare }) => !isSpare);
  if (wanted === limits.replicasDefault || length >= wanted) return [];
  const advice = 'add nodes, or run themis cluster replicas 3';
  return [`${wanted} replicas need ${wanted} nodes, and the cluster has ${length}: ${advice}.`];
}

/** A cluster that was given five replicas promises to survive the loss of two nodes. */
function replicaCaveats(cluster: ClusterReport): string[] {
  if (replicasWantedIn(cluster) === limits.replicasDefault) return [];
  const narrow = 'Some large values can lose only one node until all nodes are upgraded.';
  return parityOf(cluster) === 1 && cluster.nodes.length > 2 ? [narrow] : [];
}
