/**
 * A command or the console has a folder only briefly, and must not fail the start of its program.
 * So `open` asks who has a locked folder:
 *
 *   holder                                  open
 *   a program                               fails at once
 *   a command                               waits for up to `folderWaitMs`
 *   silent: it only reads, opens or closes  waits for up to `silentHolderWaitMs`
 *
 * On Linux a silent command is known by its claim of the folder.
 */
import { Caller } from '../../network/frames/index.ts';
import { greetOwner } from '../../network/session/index.ts';
import { isThemisError, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import {
  callOwner,
  isLockedHere,
  keepAlivePause,
  keepProcessAlive,
  nodeClock,
  nodeTimers,
  unlessRefused,
  within,
} from '../../runtime/io/index.ts';
import type { PublicStore } from '../../store/contract/index.ts';
import { claimForCommand, lockFileIn } from '../../store/core/index.ts';

const loop = { timers: nodeTimers(), keepAlive: keepProcessAlive };
const clock = nodeClock();
const retryMs = 50;

type LockHolder = 'program' | 'command' | 'silent';

/** Repeats `openHere`, which has failed with `locked`, while a tool may have the folder. */
export async function openAfterTools(
  folder: string,
  locked: ThemisError,
  openHere: () => Promise<PublicStore>,
): Promise<PublicStore> {
  const startMs = clock.monotonicMs();
  let answeredMs = startMs;
  for (;;) {
    const holder = await holderOf(folder);
    const nowMs = clock.monotonicMs();
    if (holder === 'program') throw locked;
    if (holder === 'command') answeredMs = nowMs;
    if (nowMs - answeredMs >= limits.silentHolderWaitMs) throw locked;
    if (nowMs - startMs >= limits.folderWaitMs) throw heldByCommand(folder);
    await keepAlivePause(loop, retryMs);
    try {
      return await openHere();
    } catch (error) {
      if (!isThemisError(error, 'LEVEL_LOCKED')) throw error;
    }
  }
}

async function holderOf(folder: string): Promise<LockHolder> {
  // A call touches the lock's file, by which Deno would drop a record lock of this process.
  if (unlessRefused(() => isLockedHere(lockFileIn(folder)))) return 'program';
  const answer = await askHolder(folder);
  if (answer !== 'silent') return answer;
  const unclaim = await claimForCommand(folder);
  await unclaim?.();
  return unclaim === null ? 'command' : 'silent';
}

async function askHolder(folder: string): Promise<LockHolder> {
  const release = keepProcessAlive();
  const port = await callOwner(folder, lockFileIn(folder)).finally(release);
  if (port === null) return 'silent';
  const caller = new Caller(port, loop);
  try {
    // The owner of a shared folder would hand it over to a writer.
    const greeting = greetOwner(caller, { isReader: true });
    const answer = await within(loop.timers, limits.ownerListenMs, greeting);
    if (answer === undefined) return 'silent';
    return answer.isCommand ? 'command' : 'program';
  } catch (error) {
    if (!isThemisError(error)) throw error;
    return 'silent';
  } finally {
    caller.close();
  }
}

function heldByCommand(folder: string): ThemisError {
  const message =
    `${folder} is open in a themis command that has not ended within ` +
    `${limits.folderWaitMs / 1000} s. Wait for it, or end it.`;
  return new ThemisError('LEVEL_LOCKED', message);
}
