/** Short commands: whatever a leader omits, followers and readers of the log get the whole. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { GroupChanges } from '../../../../src/cluster/replica/apply/group-changes.ts';
import {
  PreparedWrites,
  type ShorteningRules,
} from '../../../../src/cluster/replica/apply/prepared-writes.ts';
import {
  blockOf,
  type EntryBlock,
  entryKinds,
  GroupLog,
  logStart,
} from '../../../../src/protocols/consensus/index.ts';
import { encodeRecord, recordKey } from '../../../../src/protocols/transaction/common/record.ts';
import {
  type CommandOperation,
  commandBytesOf,
  receiptKey,
  writeCommand,
} from '../../../../src/protocols/transaction/index.ts';
import { codeOf, must } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { portableKernel } from '../../../../src/runtime/kernel/index.ts';
import {
  isShortCommand,
  recordIn,
  wholeCommandBytes,
  writeWholeCommand,
} from '../../../../src/storage/state/index.ts';
import { checkCommand } from '../../../../src/storage/state/records/command.ts';
import { dataRange } from '../../../../src/store/backup/restore-source.ts';
import { addEntries } from '../../../../src/store/core/index.ts';
import { ChangePageBuilder, changesGone, commandsIn } from '../../../../src/store/watch/index.ts';
import * as fc from '../../../fixtures/properties.ts';

const always: ShorteningRules = { isAllowed: true, loggedBytes: () => 0, reachBytes: 0 };
const long = limits.referencedBytesMin;

function commandOf(operations: readonly CommandOperation[]): Uint8Array {
  const command = new Uint8Array(commandBytesOf(operations));
  writeCommand(command, 0, operations);
  return command;
}

/** The operations of each step of a part. */
function partOf(name: string, bytes: number, fill = 1) {
  const operations: CommandOperation[] = [
    { type: 'put', key: Buffer.from(`key ${name}`), value: Buffer.alloc(bytes, fill) },
    { type: 'del', key: receiptKey(name) },
  ];
  const [key, reads] = [recordKey(name), { keys: ['read'], spans: [] }];
  const value = encodeRecord({ kind: 'prepared', home: 1, reads, operations });
  const [prepare, abort] = [[{ type: 'put', key, value }], [{ type: 'del', key }]] as const;
  return { prepare, abort, commit: [...operations, ...abort] };
}

function preparedOver(entries: readonly Uint8Array[], rules = always, keptFrom = 1) {
  return new PreparedWrites({
    rules,
    entryAt: (index) => (index >= keptFrom ? entries[index - 1] : undefined),
    readRecord: async (key, index) => recordIn(must(entries[index - 1], 'an entry'), key) ?? null,
    read: () => undefined,
  });
}

function entriesOf(commands: readonly Uint8Array[], rules = always): Uint8Array[] {
  const leader = preparedOver([], rules);
  return commands.map((command, at) => leader.shorten(command, at + 1));
}

/** A replica whose log begins after `gone`, and whose memory begins after `base`. */
function changesOver(entries: readonly Uint8Array[], gone: number, base: number): GroupChanges {
  const blocks: EntryBlock[] = [];
  for (const payload of entries) {
    const draft = { kind: entryKinds.command, payload, client: 0, clientSequence: 0 };
    blocks.push(blockOf(blocks.at(-1)?.last ?? logStart, 1, [draft], portableKernel));
  }
  return new GroupChanges({
    clock: { monotonicMs: () => 0 },
    replica: () => new GroupLog(blocks[base - 1]?.last ?? logStart, blocks.slice(base)),
    readJournalChanges: async ({ after, range }) => {
      if (after < gone) throw changesGone(after, gone);
      const page = new ChangePageBuilder(range, after);
      for (const block of blocks.slice(after, base)) addEntries(page, block, base);
      return page.build(null);
    },
  });
}

/** Commands in which the steps of several transactions interleave, and share commands. */
const histories = fc
  .array(
    fc.tuple(fc.nat(3), fc.boolean(), fc.constantFrom(9, long - 80, long, 3 * long), fc.boolean()),
    { maxLength: 30 },
  )
  .map((steps) => {
    const open = new Map<number, ReturnType<typeof partOf>>();
    const commands: CommandOperation[][] = [];
    for (const [at, [slot, commits, bytes, isShared]] of steps.entries()) {
      const known = open.get(slot);
      const part = known ?? partOf(`t${at}`, bytes, at);
      if (!open.delete(slot)) open.set(slot, part);
      if (!isShared || commands.length === 0) commands.push([]);
      commands
        .at(-1)
        ?.push(...(known === undefined ? part.prepare : commits ? part.commit : part.abort));
    }
    return commands.map(commandOf);
  });

test('a follower and a reader of the log get the commands of the leader, unchanged', async () => {
  let shortened = 0;
  const property = fc.property(histories, fc.nat(30), async (commands, evicted) => {
    const entries = entriesOf(commands);
    const base = Math.min(evicted, entries.length);
    const follower = preparedOver(entries, always, base + 1);
    for (const [at, entry] of entries.entries()) {
      if (!isShortCommand(entry)) continue;
      shortened++;
      assert.is(checkCommand(entry, 0, entry.length), -1, 'no state applies it as it is');
      if (follower.recordsFor(entry) === null) await follower.reading;
      const whole = new Uint8Array(wholeCommandBytes(entry));
      writeWholeCommand(entry, must(follower.recordsFor(entry), 'they were read'), whole, 0);
      follower.copied();
      assert.is(Buffer.compare(whole, must(commands[at], 'a command')), 0);
    }
    const changes = changesOver(entries, 0, base);
    for (let after = 0; after < entries.length; after++) {
      const page = await changes.read(after, {}, entries.length);
      assert.is(page.commands.length, page.upTo - after);
      assert.is(Buffer.compare(page.memory, Buffer.concat(commands.slice(after, page.upTo))), 0);
    }
  });
  await fc.assert(property, { numRuns: 60 });
  assert.ok(shortened > 0);
});

test('a commit stays whole unless its own prepare is near, unchanged and readable by all', () => {
  const { prepare, commit, abort } = partOf('a', long);
  const isShort = (steps: (readonly CommandOperation[])[], rules = always): boolean => {
    return isShortCommand(must(entriesOf(steps.map(commandOf), rules).at(-1), 'an entry'));
  };
  let logged = 0;
  assert.ok(isShort([prepare, commit]));
  assert.not(isShort([prepare, commit], { ...always, isAllowed: false }));
  assert.not(isShort([prepare, commit], { ...always, loggedBytes: () => logged++ }));
  assert.not(isShort([prepare, abort, commit]));
  assert.not(isShort([partOf('a', long, 2).prepare, commit]));
  const leader = preparedOver([]);
  leader.shorten(commandOf(prepare), 1);
  leader.leadershipLost();
  assert.not(isShortCommand(leader.shorten(commandOf(commit), 2)));
});

test('history without a prepare begins after its commit, and skips nothing', async () => {
  const [a, b] = [partOf('a', long), partOf('b', long)];
  const entries = entriesOf([a.prepare, b.prepare, a.commit, b.commit].map(commandOf));
  const changes = changesOver(entries, 1, 2);
  assert.is(await changes.read(2, {}, 4).catch(codeOf), 'THEMIS_REVISION_COMPACTED');
  assert.equal([...commandsIn(await changes.read(3, {}, 4))], [[4, commandOf(b.commit)]]);
  const other = await changes.read(3, { lt: Buffer.from('key') }, 4);
  assert.equal([other.commands.length, other.upTo], [0, 4]);
});

test('a reader of the whole log reads each entry once, and holds the newest', async () => {
  const parts = [0, 1, 2].map((at) => partOf(`t${at}`, 3 * long, at));
  const steps = [...parts.map(({ prepare }) => prepare), ...parts.map(({ commit }) => commit)];
  const entries = entriesOf(steps.map(commandOf));
  const reads: number[] = [];
  let nowMs = 0;
  const changes = new GroupChanges({
    clock: { monotonicMs: () => nowMs },
    replica: () => new GroupLog({ ...logStart, index: entries.length }, []),
    readJournalChanges: async ({ after, range }) => {
      reads.push(after);
      const page = new ChangePageBuilder(range, after);
      page.add(after + 1, must(entries[after], 'it is logged'));
      return page.build(null);
    },
  });
  let commands = 0;
  for (const after of entries.keys()) {
    nowMs += 1_000;
    commands += (await changes.read(after, dataRange, entries.length)).commands.length;
  }
  assert.equal([reads, commands, changes.wantedAfter], [[...entries.keys()], parts.length, 2]);
  nowMs += 2 * limits.archiveStallMs;
  assert.is(changes.wantedAfter, Infinity);
});

test.run();
