/** The frames of a session over the messages of a call; the same at both ends. */
import { type FramePort, noListener } from '../../runtime/io/index.js';
import { decodeBytesMessage, encodeBytesMessage } from './bytes-message.js';

export class FrameMessages implements FramePort {
  readonly #messages: FramePort;
  listener = noListener;

  constructor(messages: FramePort) {
    this.#messages = messages;
    messages.listener = {
      received: (message) => {
        for (const frame of decodeBytesMessage(message)) this.listener.received(frame);
      },
      drained: () => this.listener.drained(),
      ended: (error) => this.listener.ended(error),
    };
  }

  send(frame: Uint8Array): boolean {
    return this.#messages.send(encodeBytesMessage([frame]));
  }

  pause(): void {
    this.#messages.pause();
  }

  resume(): void {
    this.#messages.resume();
  }

  end(): void {
    this.#messages.end();
  }
}
