/** Bugs of sagas: effects that come twice, or for a step that nobody waits for any more. */
import type { PlantedBug } from './run-planted.ts';

function bug(
  name: string,
  file: string,
  [find, replace]: readonly [string, string],
  [test, expects]: readonly [string, string],
): PlantedBug {
  return {
    name,
    file: `src/protocols/saga/${file}`,
    find,
    replace,
    test: `test/protocols/saga/${test}.test.ts`,
    expects,
  };
}

export const sagaBugs: readonly PlantedBug[] = [
  bug(
    'a step of a saga takes effect again after a crash',
    'coordinator.ts',
    ['if (before?.kind === kind)', 'if (false)'],
    ['deaths', 'all steps succeed: a death at every write'],
  ),
  bug(
    'what a step of a saga has not done is undone',
    'coordinator.ts',
    [`if (kind === 'undone' && before === undefined)`, 'if (false)'],
    ['deaths', 'the last step fails: a death at every write'],
  ),
  bug(
    'the step of a saga that failed is not compensated',
    'protocol.ts',
    [
      'return { state: compensatingFrom(step, plan), error, thrown };',
      'return { state: compensatingFrom(step - 1, plan), error, thrown };',
    ],
    ['deaths', 'the last step fails after its transaction took effect'],
  ),
  bug(
    'a function of a saga that came too late changes the data',
    'coordinator.ts',
    ['if (record === null || !isTurnOf(called, record))', 'if (record === null)'],
    ['sagas', 'a function that takes too long has failed'],
  ),
  bug(
    'a client takes a saga from another one that works on it',
    'sagas.ts',
    ['nowMs - sinceMs >= limits.sagaAbandonedMs', 'true'],
    ['sagas', 'of several users one runs a saga'],
  ),
];
