/** How the log starts: ballots, the superblock's guard over it, and what the report says. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { KiB } from '../../../../src/runtime/base/index.ts';
import type { FileSystem } from '../../../../src/runtime/io/index.ts';
import { portableKernel } from '../../../../src/runtime/kernel/index.ts';
import {
  Log,
  LogInlineDriver,
  logControlWords,
  readSuperblock,
  superblockPath,
} from '../../../../src/storage/wal/index.ts';
import { segmentName } from '../../../../src/storage/wal/segment.ts';
import {
  type LogDeps,
  type LogStart,
  type StartedLog,
  startLog,
} from '../../../../src/store/core/log/log-service.ts';
import { commandStream } from '../../../../src/store/core/log/log-terms.ts';
import { FaultyFileSystem, ManualClock, MemoryFileSystem } from '../../../doubles/index.ts';
import { codeThrown } from '../../../fixtures/failures.ts';
import { commandOf } from '../../../storage/state/commands.ts';

const directory = '/data';
const segmentBytes = 64 * KiB;
const identity = {
  clusterId: new Uint8Array(16).fill(1),
  nodeId: new Uint8Array(16).fill(2),
};

function dataFolder(): MemoryFileSystem {
  const fs = new MemoryFileSystem();
  fs.makeDirectory(directory);
  fs.syncDirectory('/');
  return fs;
}

function aroundOf(fileSystem: FileSystem): LogDeps {
  return {
    fileSystem,
    kernel: portableKernel,
    clock: new ManualClock(),
    staging: new Uint8Array(segmentBytes),
    memory: new Uint8Array(new SharedArrayBuffer(segmentBytes)),
    control: new Int32Array(new SharedArrayBuffer(logControlWords * 4)),
    meter: { batch: () => undefined },
  };
}

function start(fileSystem: FileSystem, overrides: Partial<LogStart> = {}): StartedLog {
  const options = { directory, identity, syncMode: 'dsync', segmentBytes } as const;
  const around = aroundOf(fileSystem);
  return startLog({ ...options, acceptLoss: false, appliedIndex: 0, ...overrides }, around);
}

/** Writes commands 1 to `count`, each in a batch of its own, and closes the log. */
async function fill(fileSystem: FileSystem, count: number): Promise<void> {
  const around = aroundOf(fileSystem);
  const options = { directory, identity, syncMode: 'dsync', segmentBytes } as const;
  const started = startLog({ ...options, acceptLoss: false, appliedIndex: 0 }, around);
  const driver = new LogInlineDriver(started.loop, started.writer, (task) => task());
  const log = new Log(around.memory, around.control, driver);
  for (let index = 1; index <= count; index++) {
    const command = commandOf([{ key: Buffer.from(`k${index}`), value: Buffer.from('v') }]);
    log.memory.set(command, log.reserve(command.length));
    log.append(commandStream, index, started.report.ballot, command.length);
    await new Promise((resolve) => setImmediate(resolve));
  }
  await log.close();
}

test('every start has a higher number than those before, over power cuts, too', () => {
  let fileSystem = dataFolder();
  let last = 0;
  for (let i = 0; i < 4; i++) {
    const { boot } = start(fileSystem).report;
    assert.ok(boot > last, `${boot} after ${last}`);
    last = boot;
    fileSystem = fileSystem.crash('drop-unsynced');
  }
});

test('every run has a higher ballot than all before, also when the power fails in between', () => {
  let fs = dataFolder();
  for (let run = 1; run <= 4; run++) {
    assert.is(start(fs).report.ballot, run);
    fs = fs.crash('drop-unsynced');
  }
});

test('every run may promise below a ceiling that is higher than all before', () => {
  let fs = dataFolder();
  let before = 0;
  for (let run = 1; run <= 4; run++) {
    const { report } = start(fs);
    assert.ok(report.ballotCeiling > before);
    before = report.ballotCeiling;
    fs = fs.crash('drop-unsynced');
  }
});

test('the ceiling is raised through the log, and holds at the next start', async () => {
  const fs = dataFolder();
  const around = aroundOf(fs);
  const options = { directory, identity, syncMode: 'dsync', segmentBytes } as const;
  const started = startLog({ ...options, acceptLoss: false, appliedIndex: 0 }, around);
  const driver = new LogInlineDriver(started.loop, started.writer, (task) => task());
  const log = new Log(around.memory, around.control, driver);
  const ballotCeiling = 10 * started.report.ballotCeiling;
  assert.is(await log.raiseInSuperblock('ballotCeiling', ballotCeiling), ballotCeiling);
  assert.ok(start(fs.crash('drop-unsynced')).report.ballotCeiling > ballotCeiling);
  await log.close();
});

test('a superblock is there before the log, and says at last where the log has come to', () => {
  const faulty = new FaultyFileSystem(dataFolder());
  const { report, writer } = start(faulty);
  const changes = faulty.calls().filter(({ operation }) => {
    return ['write', 'rename', 'makeDirectory'].includes(operation);
  });
  const isOfLog = ({ path }: { readonly path: string }) => path.startsWith('/data/log/');
  const isSuperblock = ({ path }: { readonly path: string }) => path.includes('/superblock');
  assert.ok(changes.findIndex(isSuperblock) < changes.findIndex(isOfLog));
  assert.ok(changes.findLastIndex(isOfLog) < changes.findLastIndex(isSuperblock));
  const read = readSuperblock(faulty, superblockPath(directory), portableKernel);
  const superblock = read.kind === 'valid' ? read.superblock : null;
  assert.is(superblock?.ballot, report.ballot);
  assert.is(superblock?.logPosition, writer.position);
});

test('a log of yesterday beside the superblock of today has lost its end', async () => {
  const fs = dataFolder();
  await fill(fs, 2);
  const yesterday = fs.clone();
  const { writer } = start(fs);
  writer.forceMark();
  writer.close();
  await fill(fs, 0);
  assert.equal(start(fs.clone()).report.damages, []);
  fs.restoreStale(`/data/log/${segmentName(1)}`, yesterday);
  for (let again = 0; again < 2; again++) {
    const [damage] = start(fs).report.damages;
    assert.equal([damage?.kind, damage?.blind], ['corrupt', true], 'at every later start, too');
    assert.equal(damage?.lost, [{ stream: commandStream, firstIndex: 3, lastIndex: null }]);
  }
});

test('a start after a close leaves the segments as they are', async () => {
  const fs = dataFolder();
  await fill(fs, 2);
  const segment = () => Buffer.from(fs.bytesOf(`/data/log/${segmentName(1)}`));
  const before = segment();
  await fill(fs, 0);
  assert.ok(segment().equals(before));
});

test('a log without its superblock is refused, since nobody knows what was promised', async () => {
  const fs = dataFolder();
  await fill(fs, 2);
  fs.unlink('/data/superblock');
  assert.is(
    codeThrown(() => start(fs)),
    'THEMIS_INCARNATION_STALE',
  );
  assert.is(fs.stat('/data/superblock'), null, 'the refusal changes nothing');
  const { report } = start(fs, { acceptLoss: true });
  assert.equal([report.ballot, report.lastIndex], [1, 2]);
});

test('the report says what the log holds and what the state lacks of it', async () => {
  const fs = dataFolder();
  assert.equal(reportOf(fs, 0), { first: 0, last: 0, backlog: null, replay: null });
  await fill(fs, 5);
  const all = reportOf(fs, 0);
  assert.equal([all.first, all.last, all.backlog], [1, 5, 5]);
  const half = reportOf(fs, 3);
  assert.is(half.backlog, 2);
  assert.ok((half.replay ?? 0) > (all.replay ?? 0), 'replay begins behind what is applied');
  assert.equal(reportOf(fs, 5), { first: 1, last: 5, backlog: null, replay: null });
});

function reportOf(fileSystem: MemoryFileSystem, appliedIndex: number) {
  const { report } = start(fileSystem.clone(), { appliedIndex });
  const { firstIndex: first, lastIndex: last, backlog, replayFrom } = report;
  return { first, last, backlog: backlog?.size ?? null, replay: replayFrom?.offset ?? null };
}

test("the system's errors at the superblock are typed", () => {
  for (const [error, code] of [
    ['EIO', 'THEMIS_IO'],
    ['ENOSPC', 'THEMIS_DISK_FULL'],
  ] as const) {
    const faulty = new FaultyFileSystem(dataFolder());
    faulty.inject({ operation: 'write', path: 'superblock', error });
    assert.is(
      codeThrown(() => start(faulty)),
      code,
    );
  }
});

test('a start that fails leaves no file open', async () => {
  const filled = dataFolder();
  await fill(filled, 2);
  let failures = 0;
  for (const folder of [dataFolder(), filled]) {
    for (const operation of ['open', 'write', 'sync', 'rename', 'syncDirectory'] as const) {
      for (let nth = 1, fired = 1; fired > 0; nth++) {
        let open = 0;
        const faulty = new FaultyFileSystem(folder.clone(), {
          rules: [{ operation, nth, error: 'EIO' }],
          onCall: (call, phase) => {
            if (call.operation === 'open' && phase === 'after') open++;
            if (call.operation === 'close' && phase === 'before') open--;
          },
        });
        const code = codeThrown(() => start(faulty).writer.close());
        fired = faulty.fired();
        assert.is(open, 0, `${operation} ${nth}: ${code}`);
        if (code !== null) failures++;
      }
    }
  }
  assert.ok(failures > 10);
});

test('another folder than the one the identity is of is refused', async () => {
  const fs = dataFolder();
  await fill(fs, 1);
  const foreign = { ...identity, clusterId: new Uint8Array(16).fill(9) };
  assert.is(
    codeThrown(() => start(fs, { identity: foreign })),
    'THEMIS_FOLDER_FOREIGN',
  );
});

test.run();
