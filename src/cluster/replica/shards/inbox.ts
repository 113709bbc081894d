/** Decodes the packets that a node receives, and drops those that are invalid. */

import { decodePacket, type Envelope } from '../../../protocols/consensus/index.js';
import { isThemisError } from '../../../runtime/base/index.js';
import type { OutboxOptions } from './outbox.js';

type InboxOptions = Pick<OutboxOptions, 'transport' | 'clusterId' | 'kernel'>;

export class Inbox {
  readonly #options: InboxOptions;
  #isClosed = false;
  rejectedPackets = 0;

  constructor(options: InboxOptions, receive: (envelope: Envelope) => void) {
    this.#options = options;
    options.transport.receiver = (packets) => {
      for (const packet of packets) {
        for (const envelope of this.#decoded(packet)) receive(envelope);
      }
    };
  }

  close(): void {
    this.#isClosed = true;
  }

  #decoded(packet: Uint8Array): Envelope[] {
    if (this.#isClosed) return [];
    const { clusterId, kernel } = this.#options;
    try {
      return decodePacket(packet, clusterId, kernel);
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_MESSAGE_INVALID')) throw error;
      this.rejectedPackets++;
      return [];
    }
  }
}
