/** Uses a store through the process that has it open. */

import { type Caller, callerOver } from '../../network/frames/index.js';
import { ask, RemoteStore } from '../../network/session/index.js';
import { isThemisError, ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import {
  callOwner,
  type FramePort,
  heldPause,
  holdProcess,
  nodeClock,
  nodeTimers,
  RunDeadline,
  socketFramePort,
} from '../../runtime/io/index.js';
import { lockFileIn } from '../../store/core/index.js';
import { RemoteThemis } from './remote-themis.js';
import type { Themis } from './themis.js';

const timers = nodeTimers();
const clock = nodeClock();
const retryMs = 10;

/** `ended`: the owner answered and then exited. `silent`: no owner has answered yet. */
export type Unattached = 'ended' | 'silent';

/**
 * Opens the store of a folder through the process that has it open.
 *
 * If the owner is a command, waits until it exits or has run for a long time, because its exit
 * would fail every call. So commands that start together take the folder in turns.
 *
 * Throws THEMIS_DEADLINE_EXCEEDED when the owner accepts the call and does not answer, and
 * THEMIS_FORMAT_NEWER when the protocol versions are incompatible.
 */
export async function attach(folder: string): Promise<Themis | Unattached> {
  const release = holdProcess();
  let caller: Caller | null = null;
  let isAnswered = false;
  try {
    const port = await connectTo(folder);
    if (port === null) return 'silent';
    caller = callerOver(port, { timers, hold: holdProcess });
    const storeId = await greet(caller, () => {
      isAnswered = true;
    });
    const store = new RemoteStore(caller, await ask(caller, 'blobs', {}), storeId);
    const db = new RemoteThemis(folder, {}, async () => store);
    await db.open();
    return db;
  } catch (error) {
    caller?.close();
    if (isThemisError(error, 'THEMIS_CLOSED')) return isAnswered ? 'ended' : 'silent';
    throw error;
  } finally {
    release();
  }
}

/** Resolves with the id of the owner's store. */
async function greet(caller: Caller, answered: () => void): Promise<string | null> {
  let isSilent = false;
  const timer = new RunDeadline(timers, limits.ownerAnswerMs, () => {
    isSilent = true;
    caller.close();
  });
  try {
    const { isCommand, ageMs, storeId = null } = await ask(caller, 'greet', {});
    timer.cancel();
    answered();
    const restMs = limits.ownerCommandMs - ageMs;
    if (isCommand && restMs > 0) await ask(caller, 'rest', { ms: restMs });
    return storeId;
  } catch (error) {
    timer.cancel();
    if (!isSilent) throw error;
    const message = 'the process that has the store open does not answer; try again in a moment';
    throw new ThemisError('THEMIS_DEADLINE_EXCEEDED', message, error);
  }
}

async function connectTo(folder: string): Promise<FramePort | null> {
  const deadline = clock.monotonicMs() + limits.ownerListenMs;
  do {
    const connection = await callOwner(folder, lockFileIn(folder));
    if (connection !== null) {
      // Open calls keep the process alive; an idle connection does not.
      connection.unref();
      return socketFramePort(connection);
    }
    await heldPause({ timers, hold: holdProcess }, retryMs);
  } while (clock.monotonicMs() < deadline);
  return null;
}
