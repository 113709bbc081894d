/** Bugs in the calls beside `tx`, in async contexts, and in the order of updates. */
import type { PlantedBug } from './run-planted.ts';

const scopes = 'src/api/level/callback-scopes.ts';
const compared = 'src/api/level/compared-reads.ts';

function promise(expects: string) {
  return { test: 'test/promises/plain.test.ts', filter: expects, expects };
}

export const callbackBugs: readonly PlantedBug[] = [
  {
    name: 'callback: a run loses its calls at the first other await',
    file: scopes,
    find: 'awaiting.nearest()',
    replace: 'null',
    ...promise('beside tx: a write is refused in each of a crowd'),
  },
  {
    name: 'callback: a request that it awaits counts as its own',
    file: scopes,
    find: 'inherited = callbackContext.getStore()',
    replace: 'inherited = awaiting.nearest() ?? undefined',
    ...promise('beside tx: a request that the callback awaits'),
  },
  {
    name: 'callback: an inherited read is not compared',
    file: compared,
    find: 'attempt.runAgain();',
    replace: ';',
    ...promise('beside tx: a read that no await leads to'),
  },
  {
    name: 'callback: outside keeps the scope of the callback',
    file: scopes,
    find: 'callbackContext.run(undefined, work)',
    replace: 'work()',
    ...promise('beside tx: a call within outside'),
  },
  {
    name: 'context: a repeated callback has the context of the first transaction of its tick',
    file: 'src/api/database/run-transaction.ts',
    find: 'this.#caller.runInAsyncScope(this.#run, this, attempt)',
    replace: 'this.#run(attempt)',
    ...promise('async context: callbacks of transactions'),
  },
  {
    name: 'context: a call that waits for the open has the context of the opener',
    file: 'src/api/level/store-level.ts',
    find: 'deferAsync(inCallerContext(call)',
    replace: 'deferAsync(call',
    ...promise('async context: calls that wait for the open of the database'),
  },
  {
    name: 'update: it overtakes an earlier call of its key',
    file: 'src/api/database/update-groups.ts',
    find: 'scope: [key]',
    replace: 'scope: []',
    ...promise('transactions: an update keeps its place'),
  },
  {
    name: 'update: its commit replaces a later stream',
    file: 'src/store/writes/streamed-values.ts',
    find: '!value.isBehindCommit',
    replace: 'true',
    ...promise('transactions: an update does not replace a stream'),
  },
];
