/** ConsensusService: packets from other nodes. */

import type { NodeStart } from '../../../protocols/metadata/index.js';
import { limits } from '../../../runtime/config/index.js';
import { decodeBytesMessage } from '../bytes-message.js';
import { ConsensusServiceDefinition } from '../generated/themis/v1/consensus.js';
import { type Method, port } from '../server/method.js';
import { startOf } from './node-start.js';

const service = ConsensusServiceDefinition;

/**
 * `receive` gets the packets that arrived together, and the sender's incarnation and boot count, or
 * null if the sender did not identify itself.
 */
export function consensusService(
  receive: (packets: readonly Uint8Array[], sender: NodeStart | null) => void,
): Method[] {
  return [
    port(
      service,
      service.methods.deliver,
      (messages, call) => {
        const sender = startOf(call.start);
        messages.listener = {
          received: (message) => receive(decodeBytesMessage(ownBytes(message)), sender),
          drained: () => undefined,
          ended: () => undefined,
        };
      },
      limits.transportBytesMax + limits.frameBytesMax,
    ),
  ];
}

/** Entries of a packet are long-lived, so they must not retain the receive buffer. */
function ownBytes(message: Uint8Array): Uint8Array {
  return message.length * 2 < message.buffer.byteLength ? new Uint8Array(message) : message;
}
