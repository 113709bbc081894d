/** The plan of a recovery, for every combination of facts about two groups. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  absenceOf,
  type GroupFacts,
  planFor,
  type RecoveryFacts,
  type StoppedPlan,
} from '../../../../src/cluster/member/stopped/plan.ts';

type Facts = RecoveryFacts<GroupFacts>;

const both = [false, true];
const groupCases = () => [
  null,
  ...both.flatMap((canElect) => both.map((hasAll) => ({ canElect, hasAll }))),
];

const choices: { readonly [Name in keyof Facts]: readonly Facts[Name][] } = {
  request: ['open', 'unsafe open', 'command'],
  absent: ['minority', 'majority lost', 'majority away', 'all'],
  risksValues: both,
  mark: ['none', 'lossy', 'lossless'],
  isForked: both,
  groups: groupCases().flatMap((first) => groupCases().map((second) => [first, second])),
};

const allFacts = Object.entries(choices).reduce<object[]>(
  (partial, [name, values]) =>
    partial.flatMap((facts) => values.map((value) => ({ ...facts, [name]: value }))),
  [{}],
) as Facts[];

function always(rule: string, holds: (facts: Facts, plan: StoppedPlan<GroupFacts>) => boolean) {
  test(rule, () => {
    const broken = allFacts.find((facts) => !holds(facts, planFor(facts)));
    assert.is(broken && JSON.stringify([broken, planFor(broken)]), undefined);
  });
}

const isRefusal = ({ kind }: StoppedPlan<GroupFacts>) => kind.startsWith('refuse');
const forcedBy = (plan: StoppedPlan<GroupFacts>) => (plan.kind === 'recover' ? plan.forced : []);
const heldBy = ({ groups }: Facts) => groups.filter((logs) => logs !== null);

test('every kind of plan occurs', () => {
  assert.is(new Set(allFacts.map((facts) => planFor(facts).kind)).size, 5);
});

test('half of the nodes are no majority, and one node that may return is awaited', () => {
  const [lost, away] = [{ kind: 'lost' }, { kind: 'away' }] as const;
  assert.is(absenceOf(2, [away]), 'minority');
  assert.is(absenceOf(1, [lost]), 'majority lost');
  assert.is(absenceOf(1, [lost, away]), 'majority away');
  assert.is(absenceOf(0, [lost]), 'all');
});

always('forked logs are refused in every form, before a recovery begins', (facts, plan) => {
  return (plan.kind === 'refuse fork') === (facts.isForked && facts.mark === 'none');
});

always('a log counts as lossless only with a proof', ({ mark }, plan) => {
  return forcedBy(plan).every(({ logs, isLossless }) => {
    return !isLossless || logs.hasAll || mark === 'lossless';
  });
});

always('a plain open loses no write', ({ request }, plan) => {
  return request !== 'open' || forcedBy(plan).every(({ isLossless }) => isLossless);
});

always('a plain open uses a minority only if nothing else can have data', (facts, plan) => {
  const { request, absent, mark, risksValues, groups } = facts;
  if (request !== 'open' || absent === 'minority' || mark === 'lossless') return true;
  if (plan.kind === 'refuse fork') return true;
  const isProved = absent === 'majority lost' && !risksValues && groups.every((one) => one?.hasAll);
  return isProved === (plan.kind === 'recover' && plan.isTakeover) && isProved !== isRefusal(plan);
});

always('versions rise after every possible loss', (_, plan) => {
  if (plan.kind !== 'recover') return true;
  return plan.raisesVersions || plan.forced.every(({ isLossless }) => isLossless);
});

always('unless the plan refuses, every group can get a leader', (facts, plan) => {
  const isForced = (logs: GroupFacts) => forcedBy(plan).some((one) => one.logs === logs);
  return isRefusal(plan) || heldBy(facts).every((logs) => logs.canElect || isForced(logs));
});

always('a group that can elect is forced only with the fences of a store', (facts, plan) => {
  const forcesAll =
    facts.request !== 'command' && (facts.absent !== 'minority' || facts.mark === 'lossless');
  if (isRefusal(plan)) return true;
  const expected = heldBy(facts).filter(({ canElect }) => forcesAll || !canElect);
  return forcedBy(plan).length === expected.length;
});

always('with losses accepted, only a fork or the lack of any node refuses', (facts, plan) => {
  if (facts.request === 'open' || plan.kind === 'refuse fork') return true;
  return isRefusal(plan) === (facts.absent === 'all');
});

always('a command finishes an interrupted one, and fences an absent majority', (facts, plan) => {
  if (facts.request !== 'command' || isRefusal(plan)) return true;
  const canStart = facts.mark === 'none' && facts.absent === 'minority';
  if (plan.kind === 'start') return canStart;
  return plan.kind === 'recover' && plan.raisesVersions;
});

test.run();
