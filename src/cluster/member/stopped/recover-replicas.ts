/**
 * Recovery of stopped nodes that cannot elect leaders: a majority is lost, or damage hides how the
 * logs ended. It works on their folders, and group-logs.ts decides.
 *
 *   1  open     the remaining folders; nothing is sent
 *   2  decide   a refusal leaves every node's data as it was
 *   3  fence    each remaining node stores that the missing ones may not start with their data
 *   4  force    the best log of each group gets its node as the only voter
 *
 * Afterwards the nodes start normally, and the missing ones join as new incarnations.
 */

import type { NodeMembership, NodeStart } from '../../../protocols/metadata/index.js';
import { messageOf, ThemisError, Undo } from '../../../runtime/base/index.js';
import { MemoryNetwork, setImmediate } from '../../../runtime/io/index.js';
import {
  forcedGroups,
  hasDevices,
  haveAll,
  isAway,
  isDamage,
  type MissingNode,
  NodeEngine,
  NodeFolder,
  type NodeMachine,
  portsOf,
  readLogEnds,
} from '../../replica/index.js';
import { fenceBoot, newestStarts, olderCopy } from '../directory/handshake.js';

export interface NodeRecovery {
  readonly machine: NodeMachine;
  readonly folderOf: (node: number) => string;
  /** Memberships of the nodes that seem to have their data, each with the newest stored starts. */
  readonly present: readonly NodeMembership[];
  readonly missing: readonly MissingNode[];
  /** Acknowledged writes may be discarded. */
  readonly isUnsafe: boolean;
  /** An interrupted recovery found that the remaining nodes hold every accepted entry. */
  readonly isTakenOver: boolean;
  /** Called before the first change, to store that finding: the fences hide its evidence. */
  readonly decided: (isTakenOver: boolean) => void;
  /** Called when the fences are durable in that node's file `node`. */
  readonly stored: (node: number) => void;
  /** Receives a sentence for each forced group. */
  readonly notes: string[];
}

interface OpenedFolder {
  readonly membership: NodeMembership;
  readonly folder: NodeFolder;
  readonly engine: NodeEngine;
}

/** Returns the missing nodes. Throws THEMIS_UNAVAILABLE and THEMIS_LOG_UNKNOWN. */
export async function recoverNodes(recovery: NodeRecovery): Promise<MissingNode[]> {
  const undo = new Undo();
  const opened: OpenedFolder[] = [];
  const missing = [...recovery.missing];
  try {
    for (const membership of recovery.present) {
      try {
        opened.push(await openFolder(recovery, membership, undo));
      } catch (error) {
        if (!isDamage(error) && !isAway(error)) throw error;
        const kind = isDamage(error) ? 'lost' : 'away';
        missing.push({ kind, node: membership.self.node, why: messageOf(error) });
      }
    }
    missing.sort((a, b) => a.node - b.node);
    await recover(recovery, opened, missing);
  } catch (error) {
    await undo.runAfterFailure();
    throw error;
  }
  await undo.run();
  return missing;
}

export function majorityLost(
  nodes: number,
  missing: readonly MissingNode[],
  hasRest = missing.length < nodes,
): ThemisError {
  const advice = hasRest
    ? "recovery: 'unsafe-recover' goes on from what is left, and may lose acknowledged writes."
    : 'No node is left to recover from.';
  const what = missing.map(({ node, why }) => `node ${node}: ${why}`).join('; ');
  // Starts are only counted, so those of a copy that was opened more often look newer.
  const warning =
    missing.length < nodes && missing.some(({ why }) => why.startsWith(olderCopy))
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

async function openFolder(
  { machine, folderOf }: NodeRecovery,
  membership: NodeMembership,
  undo: Undo,
): Promise<OpenedFolder> {
  const directory = folderOf(membership.self.node);
  const folder = await NodeFolder.open(directory, machine);
  undo.add(() => folder.close());
  const engine = await NodeEngine.open({
    directory,
    machine,
    options: {},
    membership,
    network: new MemoryNetwork({ defer: setImmediate }),
    others: () => [],
    wanted: () => null,
    slots: () => membership.slots,
    peerOf: () => {
      throw new ThemisError('THEMIS_UNAVAILABLE', 'The cluster is being recovered.');
    },
    changed: () => undefined,
    failed: () => undefined, // `start` rejects.
  });
  undo.add(() => engine.stop());
  return { membership, folder, engine };
}

async function recover(
  recovery: NodeRecovery,
  opened: readonly OpenedFolder[],
  missing: readonly MissingNode[],
): Promise<void> {
  const { machine: backend, isUnsafe, notes } = recovery;
  const count = opened.length + missing.length;
  const known = opened[0]?.membership;
  if (known === undefined) throw majorityLost(count, missing);
  const isMajorityLost = missing.length >= opened.length;
  const lostEnds = endsOf(recovery, known, isMajorityLost ? missing : []);
  const found = {
    backend,
    nodes: opened.map(({ engine }) => engine.node),
    lostEnds,
    groups: known.groups,
  };
  // An unreachable node may return with more entries.
  const mayTakeOver = isMajorityLost && missing.every(({ kind }) => kind === 'lost');
  const isTakenOver =
    recovery.isTakenOver ||
    (mayTakeOver && !risksValues(recovery, known, missing) && haveAll(found));
  if (isMajorityLost && !isTakenOver && !isUnsafe) throw majorityLost(count, missing);
  const forced = forcedGroups({
    ...found,
    missing,
    isMajorityLost: isMajorityLost || isTakenOver,
    haveAll: isTakenOver,
    isUnsafe,
    notes,
  });
  if (forced.size === 0) return;
  recovery.decided(isTakenOver);
  for (const { membership, folder } of opened) {
    await folder.write(fenced(membership, missing));
    recovery.stored(membership.self.node);
  }
  for (const { engine } of opened) {
    const groups = forced.get(engine.node);
    if (groups !== undefined) await engine.start(groups);
  }
}

/**
 * Lost nodes rejoin without their fragments, and no log has those. Nodes that an earlier recovery
 * has fenced have none left that count.
 */
function risksValues(
  { machine, folderOf }: NodeRecovery,
  { nodes, starts }: NodeMembership,
  missing: readonly MissingNode[],
): boolean {
  const fences = starts.filter(({ boot }) => boot === fenceBoot);
  if (missing.every(({ node }) => fences.some((fence) => fence.node === node))) return false;
  return nodes.some(({ node }) => hasDevices(machine, folderOf(node)));
}

/** The log ends of lost nodes, by node and group, where their folders still record them. */
function endsOf(
  { machine, folderOf }: NodeRecovery,
  { clusterId, starts }: NodeMembership,
  missing: readonly MissingNode[],
) {
  const found = starts.flatMap((start) => {
    if (!missing.some(({ kind, node }) => kind === 'lost' && node === start.node)) return [];
    const owner = { ...start, clusterId: Buffer.from(clusterId, 'hex') };
    const ends = readLogEnds(portsOf(machine), folderOf(start.node), owner);
    return ends === null ? [] : [[start.node, ends] as const];
  });
  return new Map(found);
}

/**
 * LOST nodes are no witnesses of a start. Revision 0 makes the node read the directory again, which
 * may have lost its newest records.
 */
export function fenced(
  membership: NodeMembership,
  missing: readonly Pick<MissingNode, 'node'>[],
): NodeMembership {
  const isMissing = (node: number): boolean => missing.some((one) => one.node === node);
  const fences = [...membership.nodes, ...membership.starts]
    .filter(({ node }) => isMissing(node))
    .map(({ node, incarnation }): NodeStart => ({ node, incarnation, boot: fenceBoot }));
  return {
    ...membership,
    revision: 0,
    nodes: membership.nodes.map((record) => {
      return isMissing(record.node) ? { ...record, state: 'LOST' } : record;
    }),
    starts: fences.reduce((starts, fence) => newestStarts(starts, [fence]), membership.starts),
  };
}
