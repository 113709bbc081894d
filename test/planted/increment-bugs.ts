/** Bugs in `increment`. */
import type { PlantedBug } from './run-planted.ts';

const file = 'src/api/level/increments.ts';

function promise(form: string, name: string) {
  const expects = `increments: ${name}`;
  return { test: `test/promises/${form}.test.ts`, filter: expects, expects };
}

export const incrementBugs: readonly PlantedBug[] = [
  {
    name: 'increment: an immediate one overtakes an earlier call',
    file,
    find: ' && order.isNext([call.key])',
    replace: '',
    ...promise('plain', 'calls that are not awaited'),
  },
  {
    name: 'increment: it joins a group before another write',
    file: 'src/store/writes/ordered-writes.ts',
    find: '!this.#latches.hasBlockerSince(number, key)',
    replace: 'true',
    ...promise('plain', 'calls that are not awaited'),
  },
  {
    name: 'increment: an overflow of one call refuses its whole group',
    file,
    find: "outcome.reason !== 'not-integer' && some.length > 1",
    replace: 'false',
    ...promise('shared', 'a sum beyond the safe integers'),
  },
  {
    name: 'increment: a group hides the overflow of a partial sum',
    file,
    find: 'highest > total',
    replace: 'false',
    ...promise('shared', 'a sum beyond the safe integers'),
  },
  {
    name: 'increment: it replaces the expiry of a stored value',
    file: 'src/store/writes/increment.ts',
    find: 'addsExpiry && storedExpiresMs === undefined',
    replace: 'addsExpiry',
    ...promise('plain', 'a TTL applies to a counter without one'),
  },
  {
    name: 'increment: the next owner repeats one whose answer was lost',
    file: 'src/network/session/store-client/shared-link.ts',
    find: 'steps.concat(receipt)',
    replace: 'steps',
    test: 'test/network/session/takeover.test.ts',
    expects: 'an increment whose answer is lost returns its own sum',
  },
];
