/**
 * Decides how stopped nodes continue. The first row of `rows` that matches the facts gives a
 * refusal or a procedure, and `procedures` says which groups that procedure forces. Forcing makes
 * the node with the best log the only voter (replica/unsafe-recover.ts).
 *
 * Pure; test/cluster/member/stopped/plan.test.ts tries every combination of facts.
 */
import { must } from '../../../runtime/base/index.ts';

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

interface Procedure {
  /** `stuck`: the groups that cannot elect; damage in the others heals by consensus. */
  readonly forces: 'stuck' | 'all';
  /** The forced logs that count as lossless. `proven`: those with `hasAll`. */
  readonly lossless: 'all' | 'proven' | 'none';
  /** Without it, a forced log that is not lossless refuses the plan. */
  readonly acceptsLoss: boolean;
  /** The plan if no group is forced. */
  readonly otherwise: 'start' | 'recover';
}

/**
 * A store with replicas fences an absent majority, so it then forces every group. A node of
 * processes starts only beside a majority and without a mark, so `unblock` always recovers.
 */
// biome-ignore format: a table
const procedures = {
  takeOver:    { forces: 'all',   lossless: 'all',    acceptsLoss: false, otherwise: 'start' },
  forceAll:    { forces: 'all',   lossless: 'proven', acceptsLoss: true,  otherwise: 'start' },
  forceProven: { forces: 'stuck', lossless: 'proven', acceptsLoss: false, otherwise: 'start' },
  forceStuck:  { forces: 'stuck', lossless: 'proven', acceptsLoss: true,  otherwise: 'start' },
  command:     { forces: 'stuck', lossless: 'none',   acceptsLoss: true,  otherwise: 'start' },
  unblock:     { forces: 'stuck', lossless: 'none',   acceptsLoss: true,  otherwise: 'recover' },
} as const satisfies Record<string, Procedure>;

type Facts = RecoveryFacts<GroupFacts>;

/** Matches every value of its column. */
const _ = null;
type PlanCell<Value> = Value | typeof _;

type PlanRow = readonly [
  request: PlanCell<Facts['request']>,
  absent: PlanCell<Absence>,
  mark: PlanCell<Facts['mark']>,
  isForked: PlanCell<boolean>,
  /** The present nodes provably have every entry of every group, and every large value. */
  isComplete: PlanCell<boolean>,
  action: 'refuse fork' | 'refuse minority' | keyof typeof procedures,
];

/** With a mark a fork is no refusal: the interrupted recovery has rewritten some of the logs. */
// biome-ignore format: a table
const rows: readonly PlanRow[] = [
  // request      absent           mark        forked complete action
  [_,             _,               'none',     true,  _,       'refuse fork'],
  [_,             'all',           _,          _,     _,       'refuse minority'],
  ['command',     'minority',      'none',     _,     _,       'command'],
  ['command',     _,               _,          _,     _,       'unblock'],
  [_,             _,               'lossless', _,     _,       'takeOver'],
  [_,             'majority lost', _,          _,     true,    'takeOver'],
  ['open',        'minority',      _,          _,     _,       'forceProven'],
  ['open',        _,               _,          _,     _,       'refuse minority'],
  ['unsafe open', 'minority',      _,          _,     _,       'forceStuck'],
  ['unsafe open', _,               _,          _,     _,       'forceAll'],
];

export function absenceOf(present: number, missing: readonly { kind: 'lost' | 'away' }[]): Absence {
  if (present === 0) return 'all';
  if (missing.length < present) return 'minority';
  return missing.every(({ kind }) => kind === 'lost') ? 'majority lost' : 'majority away';
}

export function planFor<Group extends GroupFacts>(facts: RecoveryFacts<Group>): StoppedPlan<Group> {
  const action = actionFor(facts);
  if (action === 'refuse fork' || action === 'refuse minority') return { kind: action };
  const { forces, lossless, acceptsLoss, otherwise }: Procedure = procedures[action];
  const forced = facts.groups.flatMap((logs) => {
    if (logs === null || (logs.canElect && forces === 'stuck')) return [];
    return { logs, isLossless: lossless === 'proven' ? logs.hasAll : lossless === 'all' };
  });
  const lossy = forced.find(({ isLossless }) => !isLossless);
  if (lossy !== undefined && !acceptsLoss) return { kind: 'refuse unknown end', logs: lossy.logs };
  if (forced.length === 0 && otherwise === 'start') return { kind: 'start' };
  const isTakeover = action === 'takeOver';
  return { kind: 'recover', forced, isTakeover, raisesVersions: acceptsLoss };
}

function actionFor({ request, absent, mark, isForked, risksValues, groups }: Facts): PlanRow[5] {
  const isComplete = !risksValues && groups.every((logs) => logs?.hasAll);
  const values = [request, absent, mark, isForked, isComplete];
  const matches = (row: PlanRow) => values.every((value, at) => row[at] === _ || row[at] === value);
  const [, , , , , action] = must(rows.find(matches), 'the plan has a row for all facts');
  return action;
}
