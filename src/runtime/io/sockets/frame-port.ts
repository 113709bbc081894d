import type { ThemisError } from '../../base/index.ts';

/**
 * One end of a connection that carries frames in order, each whole: over a gRPC stream, a socket or
 * memory. Frames are lost only when the connection ends.
 */
export interface FramePort {
  /** False when the caller should wait for `drained`. The bytes must not change any more. */
  send(frame: Uint8Array): boolean;
  /** Applies backpressure until `resume`; frames in flight may still arrive. */
  pause(): void;
  resume(): void;
  /** An idle port does not keep the process alive, and rarely checks its other end. */
  setIdle?(isIdle: boolean): void;
  /** Ends the connection after the frames already sent. */
  end(): void;
  listener: FrameListener;
}

export interface FrameListener {
  received(frame: Uint8Array): void;
  /** There is room again after `send` returned false. */
  drained(): void;
  /**
   * The other end has given no sign of life, and the port is about to end with this error. Return
   * true to keep it for a while, after which the port asks again.
   */
  fellSilent?(error: ThemisError): boolean;
  /** The last call: the connection ended, by a failure if `error` is given. */
  ended(error: Error | null): void;
}

/** The listener of a port until one is set. */
export const noListener: FrameListener = {
  received: () => undefined,
  drained: () => undefined,
  ended: () => undefined,
};
