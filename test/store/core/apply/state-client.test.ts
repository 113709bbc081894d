/** The state as the engine sees it: what is applied, who waits for it, and how it ends. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, isThemisError, ThemisError } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { DiskMeter } from '../../../../src/runtime/io/index.ts';
import { StateControl } from '../../../../src/storage/state/index.ts';
import { unitBytes } from '../../../../src/storage/wal/index.ts';
import { StateClient, type StateDriver } from '../../../../src/store/core/apply/state-client.ts';
import { stateListenerOf } from '../../../../src/store/core/shard/store.ts';
import { turns } from '../../../api/database/thread-played.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';

/** The state's loop, played by the test: `tell` says that the shared words changed. */
class DriverPlayed implements StateDriver {
  wakes = 0;
  watches = 0;
  lingers = 0;
  isClosed = false;
  error = new ThemisError('THEMIS_STATE_CORRUPT', 'damaged');
  #changed: (() => void) | null = null;

  wake(): void {
    this.wakes++;
  }

  wakeSoon(): void {
    this.lingers++;
  }

  watch(_seen: number, changed: () => void): void {
    assert.is(this.#changed, null, 'one watch at a time');
    this.watches++;
    this.#changed = changed;
  }

  async failure(): Promise<ThemisError> {
    return this.error;
  }

  async close(): Promise<void> {
    this.isClosed = true;
  }

  tell(): void {
    const changed = this.#changed;
    this.#changed = null;
    changed?.();
  }
}

const unheard = stateListenerOf(() => undefined);

function world(applied = 10, committed = applied) {
  const control = new StateControl();
  control.reset(0, applied);
  const driver = new DriverPlayed();
  const heard: string[] = [];
  const client = new StateClient(control, driver, committed, {
    ...unheard,
    applied: (index, position) => heard.push(`${index} at ${position}`),
    failed: (error) => heard.push(error.code),
  });
  return { control, driver, client, heard };
}

function outcome(work: Promise<unknown>): Promise<unknown> {
  return work.then(
    () => 'ok',
    (error: unknown) => (isThemisError(error) ? error.code : error),
  );
}

test('a loop without progress is a hung disk, unless it lacks space or is closed', async () => {
  const clock = new ManualClock();
  const disk = new DiskMeter(memoryTimers(clock));
  const [control, driver] = [new StateControl(), new DriverPlayed()];
  control.reset(0, 10);
  const client = new StateClient(control, driver, 10, unheard, null, disk.lane('writes'));
  const later = () => {
    const ticks = (limits.hungCallMs + limits.untestedDiskMs) / limits.diskTickMs;
    for (let tick = 0; tick < ticks; tick++) clock.advance(limits.diskTickMs);
    return disk.trouble?.state ?? 'ok';
  };
  const stalled = (isStalled: boolean) => {
    control.publishStalled(isStalled);
    driver.tell();
    return later();
  };
  assert.is(later(), 'ok');
  client.commit(8, 11);
  assert.equal([later(), stalled(true), stalled(false)], ['hung', 'ok', 'hung']);
  await client.close();
  assert.is(later(), 'ok');
});

test('little that is committed may wait for more; much of it, or large values, may not', () => {
  const bytes = limits.applyEagerBytes / unitBytes;
  for (const [position, index, wakes] of [
    [bytes - 1, 11, 0],
    [bytes, 11, 1],
    [8, 9 + limits.applyEagerRecords, 0],
    [8, 10 + limits.applyEagerRecords, 1],
  ] as const) {
    const { client, driver } = world();
    client.commit(position, index);
    assert.equal([driver.wakes, driver.lingers], [wakes, 1 - wakes]);
  }
});

test('a failure is told once, and rejects all who wait and who come', async () => {
  const { client, control, driver, heard } = world();
  client.commit(40, 12);
  const waiting = [outcome(client.whenApplied(12)), outcome(client.sync())];
  control.publishFailure();
  driver.tell();
  const code = 'THEMIS_STATE_CORRUPT';
  assert.equal(await Promise.all(waiting), [code, code]);
  assert.equal(heard, [code]);
  assert.is(await outcome(client.whenApplied(12)), code);
  assert.is(await outcome(client.sync()), code);
  assert.is(await outcome(client.whenApplied(10)), 'ok', 'what is applied can still be read');
});

/** Timers that keep this process alive. */
function heldTimers(): number {
  return process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout').length;
}

test('a state that was refused space goes on with another LevelDB', async () => {
  const held = heldTimers();
  const control = new StateControl();
  control.reset(0, 10);
  const [first, second] = [new DriverPlayed(), new DriverPlayed()];
  first.error = new ThemisError('THEMIS_DISK_FULL', 'no space');
  let restarted: (driver: DriverPlayed) => void = () => undefined;
  const restart = () =>
    new Promise<DriverPlayed>((resolve) => {
      restarted = resolve;
    });
  const client = new StateClient(control, first, 10, unheard, restart);
  client.commit(40, 12);
  const waiting = outcome(client.whenApplied(12));
  control.publishFailure();
  first.tell();
  await turns();
  assert.equal([client.interruption?.code, first.isClosed], ['THEMIS_DISK_FULL', true]);
  assert.is(heldTimers(), held + 1, 'the process does not end meanwhile');
  control.clearFailure();
  restarted(second);
  await turns();
  assert.is(client.interruption, null);
  assert.is(heldTimers(), held);
  control.publishApplied(40, 12);
  second.tell();
  assert.is(await waiting, 'ok');
});

test('a state is opened again once, whatever is committed while it fails', async () => {
  const control = new StateControl();
  control.reset(0, 10);
  const driver = new DriverPlayed();
  driver.error = new ThemisError('THEMIS_DISK_FULL', 'no space');
  let restarts = 0;
  const client = new StateClient(control, driver, 10, unheard, async () => {
    restarts++;
    control.clearFailure();
    return new DriverPlayed();
  });
  client.commit(40, 12);
  control.publishFailure();
  driver.tell();
  client.commit(50, 13);
  await turns();
  assert.is(restarts, 1);
});

test('a damaged state goes on with another one, and one that cannot be rebuilt fails', async () => {
  for (const isLost of [false, true]) {
    const control = new StateControl();
    control.reset(0, 10);
    const driver = new DriverPlayed();
    let failure: ThemisError | null = null;
    const listener = { ...unheard, failed: (error: ThemisError) => (failure = error) };
    const client = new StateClient(control, driver, 10, listener, async () => {
      if (isLost) throw new ThemisError('THEMIS_LOG_CORRUPT', 'The log is damaged.');
      control.clearFailure();
      return new DriverPlayed();
    });
    client.commit(40, 12);
    control.publishFailure();
    driver.tell();
    await turns();
    assert.is(driver.isClosed, true);
    assert.is(codeOf(failure), isLost ? 'THEMIS_LOG_CORRUPT' : undefined);
  }
});

test('a state in which a read found damage ends, and may stay', async () => {
  const control = new StateControl();
  control.reset(0, 10);
  const driver = new DriverPlayed();
  driver.error = new ThemisError('THEMIS_CLOSED', 'The loop has ended.');
  const restarts: unknown[] = [];
  const client = new StateClient(control, driver, 10, unheard, async (why, _isWanted, canStay) => {
    restarts.push([why.message, canStay]);
    control.clearFailure();
    return new DriverPlayed();
  });
  for (const what of ['a record', 'another one']) {
    client.replace(new ThemisError('THEMIS_STATE_CORRUPT', what));
  }
  assert.equal([control.failed, driver.wakes], [true, 1]);
  await turns();
  assert.equal(restarts, [['a record', true]]);
  assert.is(client.interruption, null);
});

test('closing a state that waits for space rejects who waits for it', async () => {
  const control = new StateControl();
  control.reset(0, 10);
  const driver = new DriverPlayed();
  driver.error = new ThemisError('THEMIS_DISK_FULL', 'no space');
  const client = new StateClient(control, driver, 10, unheard, async (why, isWanted) => {
    while (isWanted()) await turns();
    throw why;
  });
  client.commit(40, 12);
  const waiting = outcome(client.whenApplied(12));
  control.publishFailure();
  driver.tell();
  await turns();
  await client.stopWaiting();
  assert.is(await waiting, 'THEMIS_DISK_FULL');
  await client.close();
});

test('a state that finds no space while it is closed is not opened again', async () => {
  const control = new StateControl();
  control.reset(0, 10);
  const driver = new DriverPlayed();
  driver.error = new ThemisError('THEMIS_DISK_FULL', 'no space');
  let restarts = 0;
  const client = new StateClient(control, driver, 12, unheard, async () => {
    restarts++;
    return driver;
  });
  driver.close = async () => {
    control.publishFailure();
    driver.tell();
    await turns();
  };
  await client.close();
  assert.is(restarts, 0);
});

test('closing stops the loop and rejects who still waits', async () => {
  const { client, control, driver } = world();
  client.commit(40, 12);
  const waiting = outcome(client.whenApplied(12));
  await client.close();
  assert.equal([control.stopWanted, driver.isClosed], [true, true]);
  assert.is(await waiting, 'THEMIS_CLOSED');
});

test('a position that arrives after its index frees the ring without a later commit', () => {
  const { client, control, driver, heard } = world();
  client.commit(40, 12);
  for (const position of [0, 40]) {
    control.publishApplied(position, 12);
    driver.tell();
  }
  assert.equal(heard, ['12 at 0', '12 at 40']);
  assert.is(driver.watches, 2, 'the watch ends then');
});

test('a closed state refuses later waits', async () => {
  const { client } = world();
  await client.close();
  const waits = [client.whenApplied(12), client.sync()].map(outcome);
  const late = turns().then(() => 'waits');
  for (const wait of waits) assert.is(await Promise.race([wait, late]), 'THEMIS_CLOSED');
});

test.run();
