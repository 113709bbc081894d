/**
 * Recovers the nodes of a store with replicas that cannot elect leaders: a majority is lost, or
 * damage hides how the logs ended. Afterwards the nodes start normally, and the missing ones join
 * as new incarnations.
 */

import type { NodeMembership } from '../../../protocols/metadata/index.ts';
import { messageOf, must, Undo } from '../../../runtime/base/index.ts';
import {
  compareLogs,
  findFork,
  type GroupLogs,
  hasDevices,
  isAway,
  isDamage,
  type NodeMachine,
  portsOf,
  readLogEnds,
} from '../../replica/index.ts';
import { fenceBoot } from '../directory/handshake.ts';
import { StoppedNodes } from './apply.ts';
import { type ClusterManifest, nodeFolder, type RecoveryMarks } from './cluster-folder.ts';
import { forkedLogs, type MissingNode, majorityLost, unknownLogEnd } from './findings.ts';
import { absenceOf, type ForcedLog, planFor } from './plan.ts';
import type { ReplicasSurvey } from './survey.ts';

export interface ReplicasRecovery {
  readonly machine: NodeMachine;
  readonly location: string;
  readonly manifest: ClusterManifest;
  /** Acknowledged writes may be discarded. */
  readonly isUnsafe: boolean;
  /** Writes the file `cluster`. Called before the first change. */
  readonly mark: (marks: RecoveryMarks) => void;
  /** Receives a finding for each forced group. */
  readonly findings: string[];
}

/**
 * Resolves with the missing nodes, including those whose logs do not open. Throws
 * THEMIS_UNAVAILABLE, THEMIS_LOG_UNKNOWN and THEMIS_FOLDER_FOREIGN before it changes any data.
 */
export async function recoverReplicas(
  survey: ReplicasSurvey,
  recovery: ReplicasRecovery,
): Promise<MissingNode[]> {
  const stopped = new StoppedNodes(recovery.machine, null);
  const undo = new Undo();
  undo.add(() => stopped.close());
  const opened: NodeMembership[] = [];
  const missing = [...survey.missing];
  try {
    for (const folder of survey.present) {
      try {
        await stopped.lock(folder.directory);
        await stopped.open(folder);
        opened.push(folder.membership);
      } catch (error) {
        if (!isDamage(error) && !isAway(error)) throw error;
        const kind = isDamage(error) ? 'lost' : 'away';
        missing.push({ kind, node: folder.membership.self.node, why: messageOf(error) });
      }
    }
    missing.sort((a, b) => a.node - b.node);
    const [known] = opened;
    if (known === undefined) throw majorityLost(recovery.manifest.nodes, missing);
    await recover(recovery, stopped, known, missing);
  } catch (error) {
    await undo.runAfterFailure();
    throw error;
  }
  await undo.run();
  return missing;
}

/** `known` is the membership of any opened node. */
async function recover(
  recovery: ReplicasRecovery,
  stopped: StoppedNodes,
  known: NodeMembership,
  missing: readonly MissingNode[],
): Promise<void> {
  const { location, manifest } = recovery;
  const absent = absenceOf(stopped.engines.length, missing);
  const lostEnds = endsOf(recovery, known, absent === 'minority' ? [] : missing);
  const logs = { ...stopped.logs, lostEnds };
  const fork = findFork(logs.nodes);
  const plan = planFor({
    request: recovery.isUnsafe ? 'unsafe open' : 'open',
    absent,
    risksValues: absent === 'majority lost' && risksValues(recovery, known, missing),
    mark: markOf(manifest),
    isForked: fork !== null,
    groups: Array.from({ length: known.groups }, (_, group) => compareLogs(logs, group)),
  });
  switch (plan.kind) {
    case 'refuse fork':
      throw forkedLogs(must(fork, 'a fork was found'), (node) => nodeFolder(location, node));
    case 'refuse minority':
      throw majorityLost(manifest.nodes, missing);
    case 'refuse unknown end':
      throw unknownLogEnd(plan.logs, logs.nodes, missing);
    case 'start':
      return;
    case 'recover': {
      const cause =
        absent === 'minority' ? 'Damage hides how the logs ended' : 'A majority was lost';
      recovery.findings.push(...plan.forced.flatMap((one) => findingOf(one, cause, missing)));
      const mustRaiseVersions = manifest.mustRaiseVersions || plan.raisesVersions;
      recovery.mark({ isTakenOver: plan.isTakeover, mustRaiseVersions });
      await stopped.fence({ absent: missing });
      await stopped.force(plan.forced);
    }
  }
}

function markOf({ isTakenOver, mustRaiseVersions }: RecoveryMarks) {
  if (isTakenOver) return 'lossless';
  return mustRaiseVersions ? 'lossy' : 'none';
}

function findingOf(
  { logs, isLossless }: ForcedLog<GroupLogs>,
  cause: string,
  missing: readonly MissingNode[],
): string[] {
  const { node, group, lastIndex } = logs;
  if (!isLossless) {
    const kept = `group ${group} goes on from what node ${node} has, up to entry ${lastIndex}`;
    return [`${cause}: ${kept}. Acknowledged writes behind it may be gone.`];
  }
  // An earlier recovery has left one voter, and the writes that it discarded stay lost.
  if (logs.hasOneVoter && missing.length > 0) return [];
  return [`Damage to the logs cost no write: node ${node} has all entries of group ${group}.`];
}

/** The fragments of nodes that an earlier recovery has fenced are lost already. */
function risksValues(
  { machine, location }: ReplicasRecovery,
  { nodes, starts }: NodeMembership,
  missing: readonly MissingNode[],
): boolean {
  const fences = starts.filter(({ boot }) => boot === fenceBoot);
  if (missing.every(({ node }) => fences.some((fence) => fence.node === node))) return false;
  return nodes.some(({ node }) => hasDevices(machine, nodeFolder(location, node)));
}

/** The log ends of lost nodes, by node and group, where their folders still record them. */
function endsOf(
  { machine, location }: ReplicasRecovery,
  { clusterId, starts }: NodeMembership,
  missing: readonly MissingNode[],
) {
  const found = starts.flatMap((start) => {
    if (!missing.some(({ kind, node }) => kind === 'lost' && node === start.node)) return [];
    const owner = { ...start, clusterId: Buffer.from(clusterId, 'hex') };
    const ends = readLogEnds(portsOf(machine), nodeFolder(location, start.node), owner);
    return ends === null ? [] : [[start.node, ends] as const];
  });
  return new Map(found);
}
