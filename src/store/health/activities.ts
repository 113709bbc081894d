/** The progress of catch-ups, moves, drains, splits and repairs, and the things that they wait for. */
import { replicasWantedIn } from '../../protocols/metadata/index.ts';
import { countText, plural } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { ShardHealthReport } from '../../storage/blob/index.ts';
import type {
  Activity,
  ClusterReport,
  CopyReport,
  GroupHealth,
  NodeHealth,
  ReplicaReport,
  ReportedNode,
} from '../contract/index.ts';
import { groupName, groupsName, named } from './words.ts';

interface JudgedCluster {
  readonly cluster: ClusterReport;
  readonly groups: readonly GroupHealth[];
  readonly nodes: readonly NodeHealth[];
}

export function clusterActivities(judged: JudgedCluster): Activity[] {
  const { cluster, groups } = judged;
  return [
    ...cluster.nodes.flatMap((node) => [...leave(node, judged), ...drain(node, judged)]),
    ...groups.flatMap((group) => copies(group, judged)),
    ...split(judged),
  ];
}

/** `silent`: nodes whose fragments are out of reach. */
export function repairActivities(
  values: readonly ShardHealthReport[],
  silent: readonly number[],
): Activity[] {
  return values
    .filter(({ documentsDegraded }) => documentsDegraded > 0)
    .map(({ shardId, status, documentsScanned, documentsHealthy, lastError }) => {
      const absent =
        silent.length === 0 ? 'its next attempt' : `${named('node', silent)} to answer`;
      const failure = lastError === null ? '' : ` (${lastError.replace(/\.$/, '')})`;
      return activity(`Large values of shard ${shardId} are being repaired`, {
        kind: 'repair',
        node: null,
        shard: Number(shardId),
        done: documentsHealthy,
        total: documentsScanned,
        unit: 'values',
        waitsFor: status === 'REBUILDING' ? null : absent + failure,
      });
    });
}

function activity(subject: string, facts: Omit<Activity, 'sentence'>, more = ''): Activity {
  const { done, total, unit, waitsFor } = facts;
  const of = total === null ? '' : ` of ${countText(total)}`;
  const waiting = waitsFor === null ? '' : `; waits for ${waitsFor}`;
  return {
    ...facts,
    sentence: `${subject}: ${countText(done)}${of} ${unit}${more}${waiting}.`,
  };
}

/** Replicas that fetch a group's log: new ones, and those that have fallen behind. */
function copies(health: GroupHealth, { cluster, nodes }: JudgedCluster): Activity[] {
  const { group: shard, replicas, committed, isReadable } = health;
  // The new shard of a split has no log yet.
  if (shard !== 0 && health.slots === 0) return [];
  const all = cluster.nodes.flatMap(({ report }) => report?.copies ?? []);
  const sent = all.filter((one) => one.shard === shard);
  return replicas.flatMap(({ node, problem, isVoter, applied }) => {
    const isNew = health.nodes.includes(node) && (!isVoter || problem === 'copying');
    const own = nodes.find((one) => one.node === node);
    const isGone = own?.state === 'LOST' || own?.isFenced === true;
    // A new leader offers its own copy while its predecessor finishes the first.
    const [copy] = sent.filter((one) => one.node === node).sort((a, b) => b.done - a.done);
    if (isGone || (!isNew && problem !== 'behind' && copy?.unit !== 'bytes')) return [];
    const report = cluster.nodes.find((one) => one.node === node)?.report;
    const replica = report?.groups.find(({ group }) => group === shard);
    const hasEntriesLeft =
      applied < committed && (replica?.restore?.step ?? 'replaying') === 'replaying';
    if (replica?.isRestoring === true && copy?.unit !== 'bytes' && !hasEntriesLeft) {
      return restoring(
        { kind: isNew ? 'move' : 'catch-up', node, shard },
        replica,
        obstacleAt(own),
      );
    }
    const subject = `Node ${node} ${isNew ? 'copies' : 'catches up in'} ${groupName(shard)}`;
    const leaderless = isReadable ? null : `a leader of ${groupName(shard)}`;
    // The cluster moves one replica at a time, so a silent receiver holds up all other moves.
    const isStuck = isNew && own?.condition === 'silent' && own.state === 'ACTIVE';
    const wayOut = isStuck ? `node ${node} to answer, or for themis cluster leave ${node}` : null;
    const entries = {
      done: Math.min(applied, committed),
      total: committed,
      unit: 'entries' as const,
    };
    const { done, total, unit } = copy?.unit === 'bytes' ? copy : entries;
    const waitsFor = wayOut ?? obstacleAt(own) ?? leaderless;
    const kind = isNew ? 'move' : 'catch-up';
    return activity(
      subject,
      { kind, node, shard, done, total, unit, waitsFor },
      copy && phaseOf(copy),
    );
  });
}

/** A replica that restores its state may have the whole log, so its entries show no progress. */
function restoring(
  facts: { readonly kind: Activity['kind']; readonly node: number; readonly shard: number },
  { restore, hasLostKeys }: ReplicaReport,
  obstacle: string | null,
): Activity[] {
  // No work is left, and the verdict names the loss.
  if (hasLostKeys === true) return [];
  const subject = `Node ${facts.node} restores its state of ${groupName(facts.shard)}`;
  const uncounted = { ...facts, done: 0, total: null, unit: 'bytes', waitsFor: obstacle } as const;
  if (restore?.step === 'fetching') {
    return [activity(subject, { ...uncounted, done: restore.bytes }, ' of damaged ranges fetched')];
  }
  const peers = restore?.step === 'asking' ? restore.peers : [];
  const giver = peers.length > 0 ? `${named('node', peers)} to give the damaged ranges` : null;
  const waitsFor = obstacle ?? (restore?.step === 'copying' ? 'a copy from the leader' : giver);
  const how = restore?.step === 'rebuilding' ? ' from its own files' : '';
  const waiting = waitsFor === null ? '' : `; waits for ${waitsFor}`;
  return [{ ...uncounted, waitsFor, sentence: `${subject}${how}${waiting}.` }];
}

function phaseOf({ unit, done, total, attempt, secondsLeft, stalledSeconds }: CopyReport): string {
  const copying = total === 0 ? 'preparing' : done < total ? 'sending' : 'installing';
  const phase = unit === 'entries' ? 'replaying' : copying;
  const left = secondsLeft ? `, about ${countText(secondsLeft)} s left` : '';
  const isStalled = stalledSeconds >= limits.copyStalledSeconds;
  const time = isStalled ? `, no nearer for ${countText(stalledSeconds)} s` : left;
  return ` (${phase}${attempt === 0 ? '' : `, attempt ${attempt}`}${time})`;
}

function obstacleAt(node: NodeHealth | undefined): string | null {
  if (node?.condition === 'silent') return `node ${node.node} to answer`;
  if (node?.condition === 'expired') return `a new certificate at node ${node.node}`;
  return node?.condition === 'not storing' ? `the disk of node ${node.node}` : null;
}

/** A node that leaves or is lost gives its replicas to others. */
function leave(
  { node, state, report }: ReportedNode,
  { cluster, groups, nodes }: JudgedCluster,
): Activity[] {
  if (state !== 'DRAINING' && state !== 'LOST') return [];
  const held = groups.filter(({ replicas }) => replicas.some((one) => one.node === node));
  const fragments = report?.fragments ?? 0;
  if (state === 'LOST' && held.length === 0) return [];
  const hasPlace = ({ nodes: members }: GroupHealth): boolean => {
    const isFree = (one: NodeHealth) => one.state === 'ACTIVE' && !members.includes(one.node);
    // The metadata shard of a larger cluster can do without the node.
    const hasEnough = members.length > replicasWantedIn(cluster);
    return !members.includes(node) || hasEnough || nodes.some(isFree);
  };
  const leaderless = groups.filter(({ isWritable }) => !isWritable).map(({ group }) => group);
  const receivers = held
    .flatMap(({ replicas }) => replicas)
    .filter((replica) => !replica.isVoter && replica.node !== node)
    .map((replica) => nodes.find((one) => one.node === replica.node))
    // After a recovery, the other lost nodes are still placed, and have no vote either.
    .filter((one) => one?.state !== 'LOST');
  const obstacles = [
    leaderless.length > 0 ? `a majority of ${groupsName(leaderless)}` : null,
    held.length === 0 || held.some(hasPlace) ? null : 'a further node to take its replicas',
    state === 'DRAINING' && report === null ? `node ${node} to answer, or to count as lost` : null,
    ...receivers.map(obstacleAt),
    state === 'DRAINING' && fragments > 0 ? roomForFragments(node, cluster) : null,
    held.length === 0 && fragments > 0 ? `${plural(fragments, 'fragment')} to move` : null,
  ];
  const subject =
    state === 'LOST' ? `The replicas of lost node ${node} move` : `Node ${node} leaves`;
  return [
    activity(subject, {
      kind: 'leave',
      node,
      shard: null,
      ...shardProgress(groups, held),
      unit: 'shards',
      waitsFor: obstacles.find((obstacle) => obstacle !== null) ?? null,
    }),
  ];
}

/** Leaves out the metadata shard, as every other count of shards does. */
function shardProgress(all: readonly { readonly group: number }[], left: typeof all) {
  const count = (groups: typeof all) => groups.filter(({ group }) => group !== 0).length;
  return { done: count(all) - count(left), total: count(all) };
}

/** Each fragment of a stripe needs a node of its own. Values keep their code during an upgrade. */
function roomForFragments(node: number, { nodes }: ClusterReport): string | null {
  const width = Math.max(...nodes.map(({ report }) => report?.stripeWidthMax ?? 0));
  const staying = nodes.filter(({ state }) => state === 'ACTIVE').length;
  if (width <= staying) return null;
  return (
    `a further node: some large values have ${width} fragments, and ${plural(staying, 'node')} ` +
    `would remain. Add a node, or run themis cluster stay ${node}`
  );
}

function drain({ node, report }: ReportedNode, { cluster, groups }: JudgedCluster): Activity[] {
  if (report?.phase !== 'draining') return [];
  const led = groups.filter(({ leader }) => leader === node);
  const stuck = led
    .filter(({ replicas }) => !replicas.some((one) => one.node !== node && one.counts))
    .map(({ group }) => group);
  const drains = (other: number): boolean =>
    cluster.nodes.some((one) => one.node === other && one.report?.phase === 'draining');
  const isLast = led.some(({ replicas }) =>
    replicas.every((one) => !one.counts || drains(one.node)),
  );
  const rest = led.length === 0 ? 'its restart' : isLast ? 'a node that does not drain' : null;
  return [
    activity(`Node ${node} hands over its leadership`, {
      kind: 'drain',
      node,
      shard: null,
      ...shardProgress(report.groups, led),
      unit: 'shards',
      waitsFor: stuck.length > 0 ? `a replica of ${groupsName(stuck)} that has caught up` : rest,
    }),
  ];
}

/** The leader of the metadata shard moves the keys, so its numbers are the newest. */
function split({ cluster, groups }: JudgedCluster): Activity[] {
  const mover = cluster.nodes.find(({ node }) => node === groups[0]?.leader)?.report;
  const moving = (mover ?? cluster.nodes.find(({ report }) => report?.split)?.report)?.split;
  if (moving === undefined) return [];
  const { from, to, phase, keys, total = null, failure } = moving;
  const stopped = groups
    .filter(({ group, isWritable }) => [0, from, to].includes(group) && !isWritable)
    .map(({ group }) => group);
  const step = phase === 'copying' ? 'copies keys to' : 'deletes the keys that moved to';
  const retry = failure === null ? null : `its next attempt (${failure.replace(/\.$/, '')})`;
  return [
    activity(`Shard ${from} splits, and ${step} shard ${to}`, {
      kind: 'split',
      node: null,
      shard: from,
      done: keys,
      total,
      unit: 'keys',
      waitsFor: stopped.length > 0 ? `a majority of ${groupsName(stopped)}` : retry,
    }),
  ];
}
