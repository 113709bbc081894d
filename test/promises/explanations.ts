/** Errors and warnings lead to their cause, and a new sublevel needs no wait. */
import * as assert from 'uvu/assert';
import { refused, type Topic } from './trial.ts';

const messageOf = (work: Promise<unknown>) =>
  work.then(
    () => '',
    (error: Error) => error.message,
  );

/** The messages of the warnings with this code that the work causes. */
export async function warningsOf(code: string, work: () => Promise<unknown>): Promise<string[]> {
  const messages: string[] = [];
  const listen = (warning: Error & { code?: string }) =>
    warning.code === code && messages.push(warning.message);
  process.on('warning', listen);
  await work();
  await new Promise(setImmediate);
  process.off('warning', listen);
  return messages;
}

export const explanations: Topic = {
  'an error names its key as the program wrote it': async ({ db, prefix }) => {
    const level = db.sublevel<[string, number], unknown>(prefix, {
      keyEncoding: 'tuple',
      valueEncoding: 'json',
    });
    await level.put(['ada', 1], {});
    await level.put(['ada', 4711], 'no JSON', { valueEncoding: 'utf8' });
    const iterate = async () => {
      for await (const _ of level.values());
    };
    const calls = [
      () => level.get(['ada', 4711]),
      () =>
        level.getMany([
          ['ada', 1],
          ['ada', 4711],
        ]),
      () => level.iterator({ prefix: ['ada'] }).all(),
      () => level.transaction((tx) => tx.values().nextv(9)),
      () => level.put(['ada', 4711], 1, { ifAbsent: true }),
      iterate,
    ];
    for (const call of calls) assert.match(await messageOf(call()), `!${prefix}!tuple["ada",4711]`);
  },

  'the stack of an error has the function that awaits the call': async ({ db, keys: [a] }) => {
    await db.put(a, 'no JSON');
    const calls = [
      () => db.put(a, 'v', { ifAbsent: true }),
      () => db.batch([{ type: 'del', key: a, ifAbsent: true }]),
      () => db.update(a, () => 'v', { ifAbsent: true }),
      () => db.commit([{ type: 'check', key: a, ifAbsent: true }]),
      () =>
        db.commit([{ type: 'check', key: a, ifAbsent: true }], {
          signal: new AbortController().signal,
        }),
      () => db.get(a, { valueEncoding: 'json' }),
    ];
    for (const call of calls) {
      const signUpUser = async () => void (await call());
      assert.match(String(await signUpUser().catch((error: Error) => error.stack)), 'signUpUser');
    }
  },

  'a new sublevel works at once': async ({ db, prefix, meant }) => {
    const level = () => db.sublevel(prefix).sublevel('inner');
    const first = level();
    await Promise.all([first.put('a', 'earlier'), first.batch().put('a', 'v').del('b').write()]);
    await using snapshot = level().snapshot();
    assert.is(await level().get('a', { snapshot }), 'v');
    if (meant('getSync') === 'works') assert.is(level().getSync('a'), 'v');
  },

  'a sublevel stays closed, however soon after its creation it closes': async ({ db, prefix }) => {
    for (const ticks of [0, 1, 2, 3, 4, 5, 6]) {
      for (const reopens of [false, true]) {
        const level = db.sublevel(prefix);
        for (let left = ticks; left > 0; left--) await undefined;
        await Promise.all([reopens && level.open(), level.close()]);
        await db.has(prefix);
        assert.is(level.status, 'closed', `after ${ticks} microtasks`);
        await refused('LEVEL_DATABASE_NOT_OPEN', level.put('a', 'v'));
        await level.open();
        await level.put('a', 'v');
      }
    }
  },
};
