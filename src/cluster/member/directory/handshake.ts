/**
 * The handshake of a starting node: a pure function of its own folder and the newest answer of each
 * other node. It is evaluated again after every answer and every durable step.
 *
 *   its folder   the others                                 next step
 *   empty        one is entering or a member                join: next incarnation, or new node
 *                all answered, one has an id                adopt the id
 *                all answered, none has an id               node 1 makes one, the others wait
 *   joining      any                                        enter, with an empty folder
 *   founding     one is entering or a member                enter
 *                all are founding with the same id          enter
 *   entering,    one stored a newer start of this node      join: this folder is an older copy
 *   member       a majority answered, itself included       start
 *   a lone node  a given peer is of another cluster         refuse
 *
 * Why this is safe:
 * - No node enters before all have adopted the id. So a node that finds all others still founding
 *   has never voted under its name, even if it had a folder before, and may start over.
 * - A start is stored by a majority before the node votes. Two majorities share a node, which
 *   stores the newest start, unless that node is the restored one itself.
 * - Answers may be old: nodes only move forward from founding to entering to member, and lose a
 *   folder only when they exit. `test/cluster/member/directory/handshake-model.test.ts` tries every
 *   order.
 */

import {
  type FoundingPlan,
  type Introduction,
  isOlderStart,
  isPresent,
  type NodeMembership,
  type NodeStart,
  replicasWantedIn,
} from '../../../protocols/metadata/index.ts';
import { invalid, must, probe, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { nodesAt } from './known-nodes.ts';

export interface HandshakeState {
  readonly address: string;
  /** The option `peers` of this start. */
  readonly given: readonly string[];
  readonly plan: FoundingPlan | null;
  /** The option `segmentBytes` of this start. */
  readonly segmentBytes?: number | undefined;
  readonly hasArchive?: boolean;
  /** The membership in the folder; its `self` has the last start. Null for an empty folder. */
  readonly own: NodeMembership | null;
  /** Why the folder's data cannot be used, or null. */
  readonly damage: ThemisError | null;
  /** The newest answer of each other node, by its address. */
  readonly answers: ReadonlyMap<string, Introduction>;
}

export type HandshakeStep =
  | { readonly kind: 'wait'; readonly why: string }
  /** Another process runs under this node's name. `isCopy`: this folder is a copy of its folder. */
  | { readonly kind: 'taken'; readonly why: string; readonly isCopy: boolean }
  /** Generate the id of a new cluster. */
  | { readonly kind: 'found' }
  | { readonly kind: 'adopt'; readonly from: NodeMembership }
  /** Record durably that this node may vote. */
  | { readonly kind: 'enter' }
  | { readonly kind: 'start' }
  /** Request a new name from the metadata shard, and start with an empty folder. */
  | { readonly kind: 'join'; readonly why: string }
  | { readonly kind: 'refuse'; readonly error: ThemisError };

/** A boot number that marks an incarnation as ended: every real start compares as older. */
export const fenceBoot = Number.MAX_SAFE_INTEGER;

/** Adds the boot number from the superblock. Returns a string, the reason, if that is unusable. */
export function withLastBoot(
  membership: NodeMembership,
  lastBoot: () => number | string,
): NodeMembership | string {
  const { phase, self } = membership;
  const boot = phase === 'entering' || phase === 'member' ? lastBoot() : 0;
  if (typeof boot === 'string') return boot;
  if (boot === 0 && phase === 'member') return 'its superblock is missing';
  return { ...membership, self: { ...self, boot } };
}

export function nextStep(state: HandshakeState): HandshakeStep {
  const { own, damage } = state;
  if (own === null) return firstStep(state);
  // A joining node's `segmentBytes` was checked before it joined; its record has the leader's.
  const isNew = own.phase === 'joining' || own.phase === 'entering';
  const misfit = isNew ? null : differentSegments(state, [own]);
  if (misfit !== null) return misfit;
  const peers = membersOf(own.clusterId, state.answers);
  const twin = twinOf(own.self, state, peers);
  if (twin !== null) return twin;
  const refusal = own.nodes.length === 1 ? loneRefusal(own, state) : null;
  if (refusal !== null) return { kind: 'refuse', error: refusal };
  if (damage !== null) return { kind: 'join', why: damage.message };
  const stale = staleness(own.self, peers);
  if (stale?.isOlderCopy) probe('older folder rejected');
  if (stale !== null) return { kind: 'join', why: stale.why };
  if (own.phase === 'joining') return { kind: 'enter' };
  return own.phase === 'founding' ? foundingStep(own, state, peers) : startStep(own, peers);
}

/**
 * Checks a cluster of one node. It starts without any peer, so it would otherwise serve beside the
 * cluster that it was meant to join. Larger clusters skip this: a foreign node must not block them.
 */
function loneRefusal(own: NodeMembership, state: HandshakeState): ThemisError | null {
  const { given, answers, damage } = state;
  if (damage !== null) {
    const advice =
      'This node has no peer to learn from: keep the folder, it may be the only copy. If its ' +
      'files are gone, start a node on an empty folder, and restore a backup or the archive there.';
    return new ThemisError(damage.code, `${damage.message} ${advice}`, damage);
  }
  const foreign = given.find((peer) => {
    return (answers.get(peer)?.membership ?? own).clusterId !== own.clusterId;
  });
  if (foreign === undefined) return null;
  return new ThemisError(
    'THEMIS_FOLDER_FOREIGN',
    `This folder holds a cluster of one node, and the peer ${foreign} is of another cluster. ` +
      'To join that one, start the node on an empty folder; this one has the only copy of what ' +
      'was written to it. To run it alone, leave out the peers.',
  );
}

function membershipsIn(answers: HandshakeState['answers']): NodeMembership[] {
  return [...answers.values()].flatMap(({ membership }) => membership ?? []);
}

/** The memberships of the nodes that are past founding, and so may have voted. */
function running(state: HandshakeState): NodeMembership[] {
  return membershipsIn(state.answers).filter(({ phase }) => phase !== 'founding');
}

function firstStep(state: HandshakeState): HandshakeStep {
  const { address, plan, answers } = state;
  const [cluster] = running(state);
  if (cluster !== undefined) {
    return (
      mixedPeers(state) ??
      differentSegments(state, running(state)) ??
      lackingArchive(state) ??
      joinStep(state, cluster)
    );
  }
  const hint = answers.has(address) ? `; one of them is this node: write it as ${address}` : '';
  if (plan === null || !plan.peers.includes(address)) {
    const advice = hint || '; nodes that found one have themselves among the peers';
    return { kind: 'wait', why: `none of the peers has a cluster to join${advice}` };
  }
  const refusal = differentPlan(state, plan);
  if (refusal !== null) return { kind: 'refuse', error: refusal };
  const missing = missingOf(plan.peers, state);
  if (missing.length > 0) return waitFor(missing, hint);
  const founded = membershipsIn(answers);
  const ids = new Set(founded.map(({ clusterId }) => clusterId));
  if (ids.size > 1) return { kind: 'refuse', error: severalClusters(state) };
  const [from] = founded;
  if (from !== undefined) return differentSegments(state, [from]) ?? { kind: 'adopt', from };
  if (plan.peers[0] === address) return { kind: 'found' };
  return { kind: 'wait', why: `${plan.peers[0]} has not made the cluster yet` };
}

/** Refuses peers of different clusters: one may have bootstrapped its own by mistake. */
function mixedPeers({ given, answers }: HandshakeState): HandshakeStep | null {
  const members = given.flatMap((peer) => {
    const membership = answers.get(peer)?.membership;
    return membership && membership.phase !== 'founding' ? { peer, id: membership.clusterId } : [];
  });
  if (new Set(members.map(({ id }) => id)).size < 2) return null;
  const ids = members.map(({ peer, id }) => `${peer} has ${id}`).join(', ');
  const message = `The peers are of different clusters (${ids}). Give only those of the one to join.`;
  return { kind: 'refuse', error: new ThemisError('THEMIS_CLUSTER_FOREIGN', message) };
}

/** A new folder remembers no archive, and nothing would be archived while its node leads. */
function lackingArchive({ hasArchive, answers }: HandshakeState): HandshakeStep | null {
  const members = [...answers.values()].filter(({ membership }) => membership !== null);
  if (hasArchive === true || !members.every((other) => other.hasArchive)) return null;
  const message =
    'The other nodes have an archive, and this one has none. Give it their archive (--archive).';
  return { kind: 'refuse', error: invalid(message) };
}

function joinStep({ address, plan }: HandshakeState, cluster: NodeMembership): HandshakeStep {
  const [known] = nodesAt(cluster.nodes, address);
  if (known !== undefined)
    return { kind: 'join', why: `the folder of node ${known.node} is empty` };
  const same = cluster.nodes.find((node) => plainAddress(node.address) === plainAddress(address));
  if (same !== undefined) {
    const message = `${address} is the address of node ${same.node}; write it as ${same.address}.`;
    return { kind: 'refuse', error: invalid(message) };
  }
  if (plan === null || !plan.peers.includes(address)) return { kind: 'join', why: 'it is new' };
  const present = cluster.nodes.filter(({ state }) => state !== 'LEFT');
  const nodes = [...new Set(present.map((node) => node.address))].join(', ');
  const error = invalid(
    `A cluster of ${nodes} exists already, and this node would found one of ` +
      `${plan.peers.join(', ')}. To join it, leave ${address} out of the peers.`,
  );
  return { kind: 'refuse', error };
}

/** The DNS ignores the case of a name, and a dot at its end. */
function plainAddress(address: string): string {
  return address.toLowerCase().replace('.:', ':');
}

function foundingStep(
  own: NodeMembership,
  state: HandshakeState,
  peers: readonly NodeMembership[],
): HandshakeStep {
  // A start that was stored proves that all nodes had adopted the id.
  const isFounded = own.starts.some(({ boot }) => boot > 0);
  if (isFounded || peers.some(({ phase }) => phase !== 'founding')) return { kind: 'enter' };
  const addresses = own.nodes.map((node) => node.address);
  const plan = { peers: addresses, shards: own.groups - 1, replicas: replicasWantedIn(own) };
  const refusal = differentPlan(state, plan);
  if (refusal !== null) {
    const advice =
      'Those of this node are from its folder, which has no data yet: you may empty it.';
    return { kind: 'refuse', error: new ThemisError(refusal.code, `${refusal.message} ${advice}`) };
  }
  if (membershipsIn(state.answers).some(({ clusterId }) => clusterId !== own.clusterId)) {
    return { kind: 'refuse', error: severalClusters(state) };
  }
  // This node is matched by number, because its address may have changed.
  const without = own.nodes.flatMap(({ node, address }) => {
    return node === own.self.node || state.answers.get(address)?.membership ? [] : address;
  });
  return without.length === 0 ? { kind: 'enter' } : waitFor(without);
}

function startStep(own: NodeMembership, peers: readonly NodeMembership[]): HandshakeStep {
  const numbers = witnessesOf(own);
  const answered = new Set([own.self.node, ...peers.map(({ self }) => self.node)]);
  const missing = numbers.filter((node) => !answered.has(node));
  if (2 * missing.length < numbers.length) return { kind: 'start' };
  const addresses = missing.map((node) => {
    return must(own.nodes.find((record) => record.node === node)?.address, 'a node has an address');
  });
  return waitFor(addresses);
}

/** Nodes of which a majority must store a start. Joining, departed and lost nodes do not count. */
function witnessesOf({ nodes }: NodeMembership): number[] {
  const present = nodes.filter(isPresent);
  return present.map(({ node }) => node);
}

/** The other nodes of this cluster. Ignores answers from other clusters. */
function membersOf(clusterId: string, answers: HandshakeState['answers']): NodeMembership[] {
  return membershipsIn(answers).filter((other) => other.clusterId === clusterId);
}

export interface Staleness {
  readonly why: string;
  readonly isOlderCopy?: true;
}

/** Why the folder is not the newest one of its node, or null. */
export function staleness(self: NodeStart, peers: readonly NodeMembership[]): Staleness | null {
  for (const { starts, nodes } of peers) {
    const start = starts.find(({ node }) => node === self.node);
    if (start !== undefined && isOlderStart(self, start)) {
      if (start.boot === fenceBoot) return { why: 'the cluster gave it up and went on without it' };
      const both = `of ${nameOf(self)}, and it has made ${nameOf(start)}`;
      return { why: `its files are an older copy, ${both}`, isOlderCopy: true };
    }
    const record = nodes.find(({ node }) => node === self.node);
    if (record !== undefined && record.incarnation > self.incarnation) {
      return { why: `its folder is of incarnation ${self.incarnation}, not ${record.incarnation}` };
    }
  }
  return null;
}

function nameOf({ incarnation, boot }: NodeStart): string {
  return `start ${boot} of incarnation ${incarnation}`;
}

/** Detects another process under this node's name, which blocks the start. */
function twinOf(
  self: NodeStart,
  { answers }: HandshakeState,
  peers: readonly NodeMembership[],
): HandshakeStep | null {
  const witnesses = [...answers.values()].filter(({ membership, heard }) => {
    return membership !== null && peers.includes(membership) && heard.includes(self.node);
  });
  const twin = witnesses.find(({ membership }) => membership?.self.node === self.node);
  if (twin?.membership) {
    const why = `${twin.address} is another process that is node ${self.node}.`;
    return { kind: 'taken', why, isCopy: !isOlderStart(twin.membership.self, self) };
  }
  const [witness] = witnesses;
  if (witness === undefined) return null;
  const why = `${witness.address} hears another process that is node ${self.node}.`;
  // The witness may still be reporting this folder's previous process, which has just exited.
  return { kind: 'taken', why, isCopy: false };
}

function differentPlan(state: HandshakeState, plan: FoundingPlan): ThemisError | null {
  const own = settingsOf(plan);
  for (const other of state.answers.values()) {
    if (other.plan === null) continue;
    for (const [needed, its] of settingsOf(other.plan)) {
      if ((own.get(needed) ?? its) === its) continue;
      return invalid(
        `${other.address} was started with ${its}, and ${state.address} with ${own.get(needed)}. ` +
          `Nodes that create a cluster need the same ${needed}.`,
      );
    }
  }
  return null;
}

/** The settings that a plan gives, as text, by the phrase for what must be equal. */
function settingsOf({ peers, shards, replicas }: FoundingPlan): ReadonlyMap<string, string> {
  const settings = new Map([['list in the same order', `peers ${peers.join(', ')}`]]);
  if (shards !== null) settings.set('number of shards', `${shards} shards`);
  if (replicas !== undefined) settings.set('number of replicas', `${replicas} replicas`);
  return settings;
}

/** All nodes need the same segment size: a leader accepts every command that fits its own log. */
function differentSegments(
  { segmentBytes: given }: HandshakeState,
  members: readonly NodeMembership[],
): HandshakeStep | null {
  const sizes = members.flatMap(({ segmentBytes }) => segmentBytes ?? []);
  const [known] = sizes;
  if (given === undefined || known === undefined) return null;
  const limitOf = (bytes: number): number => Math.min(bytes, limits.fullSegmentBytes);
  if (sizes.some((bytes) => limitOf(bytes) === limitOf(given))) return null;
  const isFounded = members.some(({ phase }) => phase !== 'founding');
  const other = isFounded ? '' : '; if no node has ever served, you may empty all folders instead';
  const error = invalid(
    `The cluster has segmentBytes ${known}, and this node was started with ${given}: a write ` +
      `could fit one log and not the other. Start it with ${known}${other}.`,
  );
  return { kind: 'refuse', error };
}

function severalClusters({ answers, own, address }: HandshakeState): ThemisError {
  const all = [[address, own] as const].concat(
    [...answers.values()].map((answer) => [answer.address, answer.membership] as const),
  );
  const ids = all.flatMap(([at, member]) => (member ? [`${at} has ${member.clusterId}`] : []));
  return new ThemisError(
    'THEMIS_FOLDER_FOREIGN',
    `These nodes were created as different clusters (${ids.join(', ')}), and none has served. ` +
      'Empty their folders and start them again.',
  );
}

function missingOf(peers: readonly string[], { address, answers }: HandshakeState): string[] {
  return peers.filter((peer) => peer !== address && !answers.has(peer));
}

function waitFor(addresses: readonly string[], hint = ''): HandshakeStep {
  return { kind: 'wait', why: `waiting for ${addresses.join(', ')}${hint}` };
}

/** Each node's newest start in either list. Returns the first list itself if it is unchanged. */
export function newestStarts(
  known: readonly NodeStart[],
  received: readonly NodeStart[],
): readonly NodeStart[] {
  // Nearly always both lists have the same starts, in the same order.
  const isKnown = (start: NodeStart, at: number): boolean => {
    const own = known[at]?.node === start.node ? known[at] : known[start.node - 1];
    return own?.node === start.node && !replaces(start, own);
  };
  if (received.every(isKnown)) return known;
  const newest = new Map(known.map((start) => [start.node, start]));
  let isChanged = false;
  for (const start of received) {
    const own = newest.get(start.node);
    if (start.boot === 0 || (own !== undefined && !replaces(start, own))) continue;
    newest.set(start.node, start);
    isChanged = true;
  }
  return isChanged ? [...newest.values()].sort((a, b) => a.node - b.node) : known;
}

function replaces(start: NodeStart, own: NodeStart): boolean {
  if (isOlderStart(start, own)) return false;
  return isOlderStart(own, start) || (own.address === undefined && start.address !== undefined);
}

/** The newer topology, and the newest starts, of two nodes of one cluster. */
export function merged(own: NodeMembership, other: NodeMembership): NodeMembership {
  if (own.clusterId !== other.clusterId) return own;
  const starts = newestStarts(own.starts, [...other.starts, other.self]);
  // Ignores a node that a recovery excluded: its higher revision is of the abandoned directory.
  const isGivenUp = own.starts.some(({ node, incarnation, boot }) => {
    return boot === fenceBoot && node === other.self.node && incarnation >= other.self.incarnation;
  });
  if (isGivenUp) return own;
  if (other.revision <= own.revision) return starts === own.starts ? own : { ...own, starts };
  const { revision, nodes, shards, slots, replicasWanted, level } = other;
  // A lone node stores its first peer before that peer learns of the cluster. So if the news
  // comes from a peer, this folder is an older copy. A lone node's handshake cannot detect that.
  const isCopy = own.nodes.length === 1 && nodes.length > 1;
  const fences = isCopy ? [{ ...own.self, boot: fenceBoot }] : [];
  // Gossip does not carry the state of a slot move, so the stored one is dropped as outdated.
  const { move: _, replicasWanted: __, ...kept } = own;
  const topology = { nodes, shards, slots, ...(replicasWanted && { replicasWanted }) };
  return {
    ...kept,
    ...topology,
    ...(level && { level }),
    starts: newestStarts(starts, fences),
    revision,
  };
}

/** Records each fence as a start with `fenceBoot`: every release stores and gossips starts. */
export function withFences(own: NodeMembership): NodeMembership {
  const fences = own.nodes
    .filter((record) => record.isFenced)
    .map(({ node, incarnation }) => ({ node, incarnation: incarnation - 1, boot: fenceBoot }));
  return { ...own, starts: newestStarts(own.starts, fences) };
}

/** Whether a newer start or incarnation has replaced `process`; by default this node's own. */
export function isReplaced(
  { self, starts, nodes }: NodeMembership,
  process: NodeStart = self,
): boolean {
  const record = nodes.find(({ node }) => node === process.node);
  if (record !== undefined && record.incarnation > process.incarnation) return true;
  return starts.some((start) => start.node === process.node && isOlderStart(process, start));
}

/** Whether the incarnation of a start has ended; a later start of the same one does not count. */
export function isFenced(known: NodeMembership, start: NodeStart): boolean {
  return isReplaced(known, { ...start, boot: fenceBoot - 1 });
}

export function replaced({ self, starts }: NodeMembership): ThemisError {
  if (starts.some(({ node, boot }) => node === self.node && boot === fenceBoot)) {
    const message = `The cluster went on without this folder of node ${self.node}. Start the node again: it rejoins without its data.`;
    return new ThemisError('THEMIS_INCARNATION_STALE', message);
  }
  const message =
    `Another process was started as node ${self.node} since, and this one (start ${self.boot} of ` +
    `incarnation ${self.incarnation}) ended.`;
  return new ThemisError('THEMIS_INCARNATION_STALE', message);
}

/** Whether enough nodes have stored this node's newest start for it to vote. */
export function isAnnounced(own: NodeMembership, answers: HandshakeState['answers']): boolean {
  const { node, incarnation, boot } = own.self;
  const isOwnStart = (start: NodeStart): boolean => {
    return start.node === node && start.incarnation === incarnation && start.boot === boot;
  };
  const stored = membersOf(own.clusterId, answers)
    .filter(({ starts }) => starts.some(isOwnStart))
    .map(({ self }) => self.node);
  const numbers = witnessesOf(own);
  const witnesses = numbers.filter((number) => number === node || stored.includes(number));
  return 2 * witnesses.length > numbers.length;
}
