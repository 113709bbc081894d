/** Uses a store through the process that has it open. */

import { Caller } from '../../network/frames/index.ts';
import {
  ask,
  DirectLink,
  greetOwner,
  RemoteStore,
  requireUpgradedOwner,
} from '../../network/session/index.ts';
import { KeyShards, SlotMap } from '../../protocols/metadata/index.ts';
import { invalid, isThemisError, ThemisError } from '../../runtime/base/index.ts';
import { limits, type ValidatedOptions } from '../../runtime/config/index.ts';
import {
  callOwner,
  type FramePort,
  keepAlivePause,
  keepProcessAlive,
  nodeClock,
  nodeFileSystem,
  nodeTimers,
  systemFailure,
  unlessRefused,
} from '../../runtime/io/index.ts';
import { loadKernel } from '../../runtime/kernel/index.ts';
import type { OpenStore, PublicStore } from '../../store/contract/index.ts';
import {
  ArchiveNote,
  acquireReadLock,
  checkFolderAt,
  excludeWriters,
  lockFileIn,
  unchangingStore,
} from '../../store/core/index.ts';

const timers = nodeTimers();
const clock = nodeClock();
const retryMs = 10;

/** `ended`: the owner answered and then exited. `silent`: no owner has answered yet. */
export type Unattached = 'ended' | 'silent';

/** `open` with the option `attach`. It waits for a process that is starting or stopping. */
export async function attachOrOpen(
  options: ValidatedOptions,
  openHere: OpenStore,
): Promise<PublicStore> {
  const { location, kernel, shared, readOnly, errorIfExists } = options;
  if (shared) throw invalid('attach is given with shared; a shared store needs only shared.');
  if (errorIfExists) checkFolderAt('open', nodeFileSystem(), location, { errorIfExists });
  const deadlineMs = clock.monotonicMs() + limits.folderWaitMs;
  for (;;) {
    try {
      // The lock comes first: `openHere` may refuse options that only a store of its own needs.
      await refuseIfWritten(location, kernel);
      const own = await openHere(options);
      warnOfUnshipped(options);
      return own;
    } catch (error) {
      if (!isThemisError(error, 'LEVEL_LOCKED')) throw systemFailure(`Opening ${location}`, error);
      const store = await attachedStore(location);
      if (typeof store === 'object') return readOnly ? unchangingStore(store) : store;
      if (clock.monotonicMs() >= deadlineMs) throw unanswered(location, error);
    }
  }
}

/** Like a command, a script has neither the credentials nor the key of its program's archive. */
function warnOfUnshipped({ location, archive, readOnly }: ValidatedOptions): void {
  const noted = readOnly || archive !== undefined ? null : new ArchiveNote(location).read();
  if (noted === null) return;
  const when = 'at the next open with that archive';
  const message = `No program has ${location} open, so ${noted} gets this script's writes ${when}.`;
  process.emitWarning(message, { type: 'ThemisWarning' });
}

/** Throws LEVEL_LOCKED if a writer has the folder open. */
async function refuseIfWritten(folder: string, kernel?: string): Promise<void> {
  if (!unlessRefused(() => nodeFileSystem().stat(lockFileIn(folder)))) return;
  await acquireReadLock(folder, kernel).release();
  await (await excludeWriters(folder, kernel)).release();
}

function unanswered(folder: string, cause: ThemisError): ThemisError {
  const message =
    `${folder} is in use, and no process has answered for ${limits.folderWaitMs} ms. A process ` +
    'that has it open with readOnly, or as another user, serves no calls; close it there first.';
  return new ThemisError('LEVEL_LOCKED', message, cause);
}

/**
 * Opens the store of a folder through the process that has it open.
 *
 * If the owner is a command, waits until it exits or has run for a long time, because its exit
 * would fail every call. So commands that start together take the folder in turns.
 *
 * Throws THEMIS_DEADLINE_EXCEEDED when the owner accepts the call and does not answer,
 * THEMIS_UPGRADE_NEEDED when it runs an earlier release, and THEMIS_FORMAT_NEWER when
 * the protocol versions are incompatible.
 */
export async function attachedStore(folder: string): Promise<PublicStore | Unattached> {
  using _alive = keepProcessAlive();
  let caller: Caller | null = null;
  let isAnswered = false;
  try {
    const port = await connectTo(folder);
    if (port === null) return 'silent';
    caller = new Caller(port, { timers, keepAlive: keepProcessAlive });
    const greeting = await greetOwner(caller, { isAttached: true });
    const { isCommand, ageMs, storeId, slots } = greeting;
    isAnswered = true;
    const restMs = limits.ownerCommandMs - ageMs;
    if (isCommand && restMs > 0) await ask(caller, 'rest', { ms: restMs });
    // Unlike the greeting, this fails once the owner has closed its store.
    await ask(caller, 'blobs', {});
    requireUpgradedOwner(greeting);
    const map = slots === undefined ? undefined : SlotMap.decode(Buffer.from(slots, 'base64'));
    const keyShards = map && new KeyShards(map, loadKernel().kernel);
    return new RemoteStore(new DirectLink(caller, keyShards), storeId);
  } catch (error) {
    caller?.close();
    if (isThemisError(error, 'THEMIS_CLOSED')) return isAnswered ? 'ended' : 'silent';
    throw error;
  }
}

async function connectTo(folder: string): Promise<FramePort | null> {
  const deadline = clock.monotonicMs() + limits.ownerListenMs;
  do {
    const port = await callOwner(folder, lockFileIn(folder));
    if (port !== null) return port;
    await keepAlivePause({ timers, keepAlive: keepProcessAlive }, retryMs);
  } while (clock.monotonicMs() < deadline);
  return null;
}
