/**
 * Decides which groups of an opened cluster can continue unaided, and how to recover the others.
 *
 *   a quorum can elect a leader        nothing to do: damage heals by consensus
 *   one node has every accepted entry  it continues as the only voter, the others as learners
 *   an unreachable node may have them  THEMIS_UNAVAILABLE, until that node is back
 *   anything else                      THEMIS_LOG_UNKNOWN; `unsafe-recover` takes the best log
 *
 * A log, or its state, has every accepted entry when the voters that may hold more are too few to
 * commit. The other voters' log ends come from their logs, or from the file that they wrote when
 * they closed (log-ends.ts).
 */

import { type MemberName, quorumsOf, votersOf } from '../../protocols/consensus/index.js';
import { must, ThemisError } from '../../runtime/base/index.js';
import { type Backend, damageText } from '../../store/core/index.js';
import type { ClusterNode } from './cluster-node.js';
import { canElect } from './election-rehearsal.js';
import { endsAfter, type LogEnd, unknownEnd } from './log-ends.js';
import type { MissingNode } from './lost-nodes.js';
import {
  bestLog,
  endOf,
  type ForcedGroup,
  forceGroup,
  logAfterState,
  newestMembership,
  type RepairedLog,
  repairedLog,
} from './unsafe-recover.js';

export interface VerdictOptions {
  readonly backend: Pick<Backend, 'kernel' | 'random'>;
  /** Nodes that have their data. */
  readonly nodes: readonly ClusterNode[];
  /** The others. */
  readonly missing: readonly MissingNode[];
  /** The stored log ends of the other nodes, by node and group. */
  readonly lostEnds: ReadonlyMap<number, readonly LogEnd[]>;
  readonly groups: number;
  /** A majority of the nodes is lost, and the others continue without it. */
  readonly isMajorityLost: boolean;
  /** An earlier attempt decided that the nodes hold every accepted entry. */
  readonly haveAll: boolean;
  /** Acknowledged writes may be discarded. */
  readonly isUnsafe: boolean;
  readonly notes: string[];
}

interface NodeLog extends RepairedLog {
  readonly node: ClusterNode;
}

/** By node and group, the state from which a sole voter continues. Throws THEMIS_LOG_UNKNOWN. */
export function forcedGroups(
  options: VerdictOptions,
): ReadonlyMap<ClusterNode, ReadonlyMap<number, ForcedGroup>> {
  const forced = new Map<ClusterNode, Map<number, ForcedGroup>>();
  for (let group = 0; group < options.groups; group++) {
    const best = forcedLog(options, group);
    if (best === null) continue;
    const { kernel } = options.backend.kernel;
    const others = options.nodes.filter((node) => node !== best.node).map(({ self }) => self);
    const own = forced.get(best.node) ?? new Map<number, ForcedGroup>();
    forced.set(best.node, own.set(group, forceGroup(best, best.node.self, others, kernel)));
  }
  return forced;
}

/** How a group goes on among some of its nodes. */
export interface SurvivingGroup {
  readonly group: number;
  /** The node with the best log, and the last entry of that log. */
  readonly node: number;
  readonly lastIndex: number;
  /** Null when the nodes can elect a leader. */
  readonly forced: ForcedGroup | null;
}

/** Null when none of the nodes has a replica of the group; with `mayBeEmpty`, a journal of it. */
export function survivingGroup(
  given: Omit<Found, 'lostEnds'>,
  group: number,
  mayBeEmpty: boolean,
): SurvivingGroup | null {
  const all = { ...given, nodes: given.nodes.filter(({ hosts }) => hosts[group] !== undefined) };
  const { kernel } = all.backend.kernel;
  const isMember = (self: MemberName, { recovered }: Pick<RepairedLog, 'recovered'>): boolean => {
    return newestMembership(recovered, kernel).members.some(({ node, incarnation }) => {
      return node === self.node && incarnation === self.incarnation;
    });
  };
  // Every node has a journal of every group; it is empty where the group has no replica.
  const logs = logsOf(all, group);
  const replicas = logs.filter((log) => isMember(log.self, log) && lastIndexOf(log.recovered) > 0);
  const nodes = (replicas.length === 0 && mayBeEmpty ? logs : replicas).map(({ node }) => node);
  const found = { ...all, nodes, lostEnds: new Map() };
  const best = furthest(found, group);
  if (best === null) return null;
  const { self } = best.node;
  const others = nodes
    .map((node) => node.self)
    .filter((one) => one !== self && isMember(one, best));
  const forced = canContinue(found, group) ? null : forceGroup(best, self, others, kernel);
  return { group, node: self.node, lastIndex: endOf(best.recovered).index, forced };
}

/** Whether, for each group, a remaining node holds every accepted entry. */
export function haveAll(options: Found & Pick<VerdictOptions, 'groups'>) {
  for (let group = 0; group < options.groups; group++) {
    const best = furthest(options, group);
    if (best === null || !hasAll(best, options, group)) return false;
  }
  return true;
}

type Found = Pick<VerdictOptions, 'backend' | 'nodes' | 'lostEnds'>;

function logsOf({ nodes }: Pick<Found, 'nodes'>, group: number) {
  return nodes.flatMap((node) => {
    const recovered = node.recovered(group);
    return recovered === null ? [] : [{ node, self: node.self, recovered }];
  });
}

/** The log, or the state without one, that has the newest entries. */
function furthest(found: Found, group: number): NodeLog | null {
  const { kernel } = found.backend.kernel;
  const logs = logsOf(found, group);
  const all = logs.map(({ recovered }) => recovered);
  return bestLog([
    ...logs.map(({ node, recovered }) => ({ node, ...repairedLog(recovered, all) })),
    ...logs.map(({ node, recovered }) => {
      const applied = must(node.hosts[group], 'a node has every group').openedEnd;
      return { node, ...logAfterState(recovered, applied, kernel) };
    }),
  ]);
}

/** Whether those of the nodes that have a journal of the group can elect its leader. */
export function canContinue(found: Omit<Found, 'lostEnds'>, group: number): boolean {
  const { random } = found.backend;
  const { kernel } = found.backend.kernel;
  const candidates = logsOf(found, group);
  const isUnsure = candidates.some(({ recovered }) => {
    if (!recovered.tailKnown || endOf(recovered).index < lastIndexOf(recovered)) return true;
    // Nodes that came back without their data do not vote yet.
    const voters = votersOf(newestMembership(recovered, kernel));
    const present = voters.filter((voter) => nodeNamed(found, voter) !== undefined);
    return 2 * present.length <= voters.length;
  });
  return !isUnsure || canElect(group, candidates, { kernel, random });
}

function nodeNamed({ nodes }: Pick<Found, 'nodes'>, { node, incarnation }: MemberName) {
  return nodes.find(({ self }) => self.node === node && self.incarnation === incarnation);
}

/** The log that becomes the group's, or null when the group can continue unaided. */
function forcedLog(options: VerdictOptions, group: number): NodeLog | null {
  const { isMajorityLost, isUnsafe, notes } = options;
  if (!isMajorityLost && canContinue(options, group)) return null;
  const best = furthest(options, group);
  if (best === null) return null;
  const owner = `node ${best.node.self.node}`;
  const { index } = endOf(best.recovered);
  if (options.haveAll || hasAll(best, options, group)) {
    // After an earlier recovery the node is the only voter, and what that one gave up stays lost.
    const voters = votersOf(newestMembership(best.recovered, options.backend.kernel.kernel));
    const isAlone = voters.length === 1 && options.missing.length > 0;
    const note = `Damage to the logs cost no write: ${owner} has all entries of group ${group}.`;
    if (!isAlone) notes.push(note);
    return best;
  }
  if (!isMajorityLost && !isUnsafe) throw unknownLog(group, options, owner, index);
  const why = isMajorityLost ? 'A majority was lost' : 'Damage hides how the logs ended';
  notes.push(
    `${why}: group ${group} goes on from what ${owner} has, up to entry ${index}. Acknowledged ` +
      'writes behind it may be gone.',
  );
  return best;
}

/**
 * True only if no quorum has accepted an entry that this log lacks. A `never` quorum is also
 * smaller than any quorum of the membership one change before.
 */
function hasAll({ recovered }: NodeLog, found: Found, group: number): boolean {
  const { lostEnds, backend } = found;
  const end = endOf(recovered);
  const membership = newestMembership(recovered, backend.kernel.kernel);
  const uncertain = votersOf(membership).filter(({ node, incarnation }) => {
    const voter = nodeNamed(found, { node, incarnation });
    return endsAfter(voter?.logEnd(group) ?? lostEnds.get(node)?.[group] ?? unknownEnd, end);
  });
  return uncertain.length < quorumsOf(membership).never;
}

function lastIndexOf({ blocks, baseIndex }: RepairedLog['recovered']): number {
  return blocks.at(-1)?.lastIndex ?? baseIndex;
}

function unknownLog(
  group: number,
  { nodes, missing }: VerdictOptions,
  owner: string,
  index: number,
): ThemisError {
  const isAnyAway = missing.some(({ kind }) => kind === 'away');
  const damages = [
    ...missing.map(({ node, why }) => `node ${node}: ${why}`),
    ...nodes.flatMap(({ self, report }) =>
      report.damages.map((damage) => `node ${self.node}: ${damageText(damage)}`),
    ),
  ];
  const advice = isAnyAway
    ? 'A node that does not open now may have them: mend what keeps it away, and open again. Or '
    : 'Put the damaged files back, or ';
  return new ThemisError(
    isAnyAway ? 'THEMIS_UNAVAILABLE' : 'THEMIS_LOG_UNKNOWN',
    `Too many logs are damaged to say how group ${group} ended (${damages.join('; ')}). The best ` +
      `one is that of ${owner}, up to entry ${index}; acknowledged writes behind it may be lost. ` +
      `${advice}go on from that log with recovery: 'unsafe-recover'.`,
  );
}
