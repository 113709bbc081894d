/**
 * A relay of feature level 0 ends the whole connection at a call that it lacks or denies. So the
 * caller refuses newer calls itself, and its fallbacks run as they do for a node of that level.
 */
import { bufferOf, ThemisError } from '../../../runtime/base/index.js';
import { queueMicrotask } from '../../../runtime/io/index.js';
import { type Caller, RefusedCalls } from '../../frames/index.js';
import { methodOf } from '../calls/table.js';

/** Returns a filter of the frames for `relay`. `refused` gets the failures of the removed calls. */
export function relayFilter(
  relay: Caller,
  refused: (failures: Uint8Array) => void,
): (frame: Uint8Array) => Uint8Array {
  const newerCalls = new RefusedCalls((body) => {
    const number = body.u8();
    if (methodOf(number)?.since === 0) return null;
    return new ThemisError('THEMIS_CALL_UNKNOWN', `The relaying node has no call ${number}.`);
  });
  return (frame) => {
    if (relay.peer !== null && relay.peer.level > 0) return frame;
    const { passed, failures } = newerCalls.split(bufferOf(frame));
    // Deferred, because the sender does not expect an answer inside `send`.
    if (failures.length > 0) queueMicrotask(() => refused(failures));
    return passed;
  };
}
