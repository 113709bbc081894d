/** Sessions at a leader: nothing enters the log twice, or behind what was refused. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { WriteSessions } from '../../../../src/cluster/replica/shard/write-sessions.ts';
import { entryKinds, WriteSessionTable } from '../../../../src/protocols/consensus/index.ts';
import { codeOf, ThemisError } from '../../../../src/runtime/base/index.ts';

/** A log that commits what a test lets it. */
function world() {
  const table = new WriteSessionTable(2);
  const sessions = new WriteSessions(table);
  const open: { sequence: number; resolve: () => void; reject: (error: unknown) => void }[] = [];
  let index = 0;
  const start = (): number => {
    table.step({ index: ++index, kind: entryKinds.sessionStart, client: 0, clientSequence: 0 });
    return index;
  };
  const commit = (client: number, count = open.length): void => {
    for (const { sequence, resolve } of open.splice(0, count)) {
      table.step({ index: ++index, kind: entryKinds.command, client, clientSequence: sequence });
      resolve();
    }
  };
  const write = (client: number, sequence: number, after = sequence - 1): Promise<unknown> => {
    const propose = (): Promise<void> => {
      return new Promise((resolve, reject) => open.push({ sequence, resolve, reject }));
    };
    const numbered = { client, sequence, after, operations: [] };
    return (async () => sessions.write(numbered, propose))().catch(codeOf);
  };
  const attach = (client: number) => sessions.attach(client, async () => undefined).catch(codeOf);
  return { sessions, open, start, commit, write, attach };
}

test('a number that is in the log is answered with it, and not proposed again', async () => {
  const { open, start, commit, write, attach } = world();
  const client = start();
  assert.is(await write(client, 1), 'THEMIS_SESSION_GAP', 'it is attached first');
  assert.is(await attach(client), 0);
  const answers = [write(client, 1), write(client, 1), write(client, 2)];
  assert.is(open.length, 2);
  commit(client);
  assert.equal(await Promise.all(answers), [undefined, undefined, undefined]);
  assert.is(await write(client, 1), undefined);
  assert.is(open.length, 0);
});

test('behind a write that is missing nothing is taken', async () => {
  const { open, start, write, attach } = world();
  const client = start();
  await attach(client);
  assert.is(await write(client, 2), 'THEMIS_SESSION_GAP');
  void write(client, 2, 0);
  assert.is(open.length, 1, 'the caller knows that the first was refused');
});

test('what was taken and refused is not taken for written', async () => {
  const { sessions, open, start, commit, write, attach } = world();
  const client = start();
  await attach(client);
  const [first, second] = [write(client, 1), write(client, 2)];
  commit(client, 1);
  sessions.refused();
  open.splice(0)[0]?.reject(new ThemisError('THEMIS_NOT_LEADER', 'no room'));
  assert.equal(await Promise.all([first, second]), [undefined, 'THEMIS_NOT_LEADER']);
  assert.is(await write(client, 3), 'THEMIS_SESSION_GAP');
  assert.is(await attach(client), 1);
});

test('an attachment waits for what is under way, and refuses what comes late', async () => {
  const { open, start, commit, write, attach } = world();
  const client = start();
  await attach(client);
  void write(client, 1);
  const [older, newer] = [attach(client), attach(client)];
  assert.is(await write(client, 2), 'THEMIS_SESSION_GAP');
  assert.is(open.length, 1);
  commit(client);
  assert.equal(await Promise.all([older, newer]), ['THEMIS_SESSION_GAP', 1]);
});

test('the writer of a session that was evicted is told', async () => {
  const { start, write, attach } = world();
  const client = start();
  await attach(client);
  start();
  start();
  assert.is(await write(client, 1), 'THEMIS_SESSION_EXPIRED');
  assert.is(await attach(client), 'THEMIS_SESSION_EXPIRED');
});

test.run();
