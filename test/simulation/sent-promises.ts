/** Reads the promises in a packet that a node sends: what it told others must survive its crash. */
import { typeNumbers } from '../../src/protocols/consensus/message-body.ts';

/** Offsets in a message: src/protocols/consensus/message-codec.ts. */
const lengthAt = 4;
const typeAt = 10;
const groupAt = 48;
const ballotAt = 56;

export function promisesIn(packet: Uint8Array, found: (group: number, ballot: number) => void) {
  const view = new DataView(packet.buffer, packet.byteOffset, packet.byteLength);
  for (let at = 0; at < packet.length; at += view.getUint32(at + lengthAt, true)) {
    if (view.getUint8(at + typeAt) !== typeNumbers.promise) continue;
    found(view.getUint32(at + groupAt, true), Number(view.getBigUint64(at + ballotAt, true)));
  }
}
