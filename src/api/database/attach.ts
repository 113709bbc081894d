/** Uses a store through the process that has it open. */

import { Caller } from '../../network/frames/index.js';
import {
  ask,
  DirectLink,
  greetOwner,
  RemoteStore,
  requireUpgradedOwner,
} from '../../network/session/index.js';
import { isThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import {
  callOwner,
  type FramePort,
  keepAlivePause,
  keepProcessAlive,
  nodeClock,
  nodeTimers,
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
 * Throws THEMIS_DEADLINE_EXCEEDED when the owner accepts the call and does not answer,
 * THEMIS_UPGRADE_NEEDED when it runs an earlier release, and THEMIS_FORMAT_NEWER when
 * the protocol versions are incompatible.
 */
export async function attach(folder: string, sublevel?: string): Promise<Themis | Unattached> {
  const release = keepProcessAlive();
  let caller: Caller | null = null;
  let isAnswered = false;
  try {
    const port = await connectTo(folder);
    if (port === null) return 'silent';
    caller = new Caller(port, { timers, keepAlive: keepProcessAlive });
    const greeting = await greetOwner(caller);
    const { isCommand, ageMs, storeId } = greeting;
    isAnswered = true;
    const restMs = limits.ownerCommandMs - ageMs;
    if (isCommand && restMs > 0) await ask(caller, 'rest', { ms: restMs });
    // Unlike the greeting, this fails once the owner has closed its store.
    await ask(caller, 'blobs', {});
    requireUpgradedOwner(greeting);
    const store = new RemoteStore(new DirectLink(caller), storeId);
    const db = new RemoteThemis(folder, { sublevel }, async () => store);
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

async function connectTo(folder: string): Promise<FramePort | null> {
  const deadline = clock.monotonicMs() + limits.ownerListenMs;
  do {
    const port = await callOwner(folder, lockFileIn(folder));
    if (port !== null) return port;
    await keepAlivePause({ timers, keepAlive: keepProcessAlive }, retryMs);
  } while (clock.monotonicMs() < deadline);
  return null;
}
