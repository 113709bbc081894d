/**
 * Decides how stopped nodes continue. Pure; test/cluster/member/stopped/plan.test.ts tries every
 * combination of facts. The first row that applies decides:
 *
 *   logs contradict each other                   refuse, unless a recovery is resumed
 *   a majority is absent, and may have more      refuse, unless losses are accepted
 *   for each group:
 *     a quorum can elect a leader                leave it: damage heals by consensus
 *     the best log has every accepted entry      force that log, without loss
 *     otherwise                                  force it if losses are accepted, or refuse
 *
 * Forcing makes the node with the best log the only voter (replica/unsafe-recover.ts). A store with
 * replicas forces every group when a majority is absent, because it fences those nodes.
 */

export interface GroupFacts {
  readonly canElect: boolean;
  /** The best log provably has every accepted entry. */
  readonly hasAll: boolean;
}

export interface RecoveryFacts<Group extends GroupFacts> {
  /**
   * `open` of a store with replicas may lose no write, and `unsafe open` may. A `command` for the
   * nodes of processes may, too, and does not try to prove that it loses none.
   */
  readonly request: 'open' | 'unsafe open' | 'command';
  readonly absent: Absence;
  /** Absent nodes may have had fragments of large values, which no log has. */
  readonly risksValues: boolean;
  /** The mark of an interrupted recovery. `lossless`: it had proved that no write is lost. */
  readonly mark: 'none' | 'lossy' | 'lossless';
  readonly isForked: boolean;
  /** Null for a group of which no node has a journal. */
  readonly groups: readonly (Group | null)[];
}

/** `majority away`: at least one of the absent nodes may return with its data. */
export type Absence = 'minority' | 'majority lost' | 'majority away' | 'all';

export interface ForcedLog<Group> {
  readonly logs: Group;
  readonly isLossless: boolean;
}

export type StoppedPlan<Group> =
  | { readonly kind: 'refuse fork' | 'refuse minority' }
  | { readonly kind: 'refuse unknown end'; readonly logs: Group }
  /** The nodes need no change. */
  | { readonly kind: 'start' }
  | {
      readonly kind: 'recover';
      readonly forced: readonly ForcedLog<Group>[];
      /** A minority continues alone, and provably has every write. */
      readonly isTakeover: boolean;
      /** Versions must rise above those that lost writes may have had. */
      readonly raisesVersions: boolean;
    };

export function absenceOf(present: number, missing: readonly { kind: 'lost' | 'away' }[]): Absence {
  if (present === 0) return 'all';
  if (missing.length < present) return 'minority';
  return missing.every(({ kind }) => kind === 'lost') ? 'majority lost' : 'majority away';
}

export function planFor<Group extends GroupFacts>(facts: RecoveryFacts<Group>): StoppedPlan<Group> {
  const { request, absent, mark } = facts;
  // The interrupted recovery has compared the logs, and has rewritten some of them since.
  if (facts.isForked && mark === 'none') return { kind: 'refuse fork' };
  const isCommand = request === 'command';
  const acceptsLoss = request !== 'open';
  const lacksMajority = absent !== 'minority';
  const isTakeover = !isCommand && (mark === 'lossless' || canTakeOver(facts));
  if (absent === 'all' || (lacksMajority && !isTakeover && !acceptsLoss)) {
    return { kind: 'refuse minority' };
  }
  const forcesAll = !isCommand && (lacksMajority || isTakeover);
  const forced = facts.groups.flatMap((logs) => {
    if (logs === null || (logs.canElect && !forcesAll)) return [];
    return { logs, isLossless: !isCommand && (isTakeover || logs.hasAll) };
  });
  const lossy = forced.find(({ isLossless }) => !isLossless);
  if (lossy !== undefined && !acceptsLoss) return { kind: 'refuse unknown end', logs: lossy.logs };
  // A node of processes also needs a majority of all nodes to start, and no mark in its folder.
  const isBlocked = isCommand && (lacksMajority || mark !== 'none');
  if (forced.length === 0 && !isBlocked) return { kind: 'start' };
  return { kind: 'recover', forced, isTakeover, raisesVersions: acceptsLoss && !isTakeover };
}

function canTakeOver({ absent, risksValues, groups }: RecoveryFacts<GroupFacts>): boolean {
  return absent === 'majority lost' && !risksValues && groups.every((logs) => logs?.hasAll);
}
