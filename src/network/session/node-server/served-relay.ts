/**
 * Passes the frames of a client on to another node, which the client cannot reach. That node treats
 * the calls as this node's, so the roles of the client are checked here. It gets the identity of
 * a confined client, and confines the calls itself; a node that cannot is sent nothing.
 * The greeting names every client, so that the other node counts what the client holds.
 */
import {
  assert,
  bufferOf,
  isThemisError,
  malformed,
  ThemisError,
  Waiters,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { FramePort } from '../../../runtime/io/index.ts';
import {
  type Handlers,
  RefusedCalls,
  type Resource,
  type Resources,
  withGreeting,
} from '../../frames/index.ts';
import type { ClientShare, ShareHolding } from '../../resilience/index.ts';
import { CallCheck, type SessionGuard } from '../access/session-guard.ts';
import { handlersOf } from '../calls/binding.ts';

export function relayHandlers(
  openPeer: (node: number) => FramePort,
  guard: SessionGuard,
  resources: Resources,
  share: () => ClientShare,
): Handlers {
  return handlersOf({
    openRelay: (number, node) => {
      const holding = share().take('connections');
      try {
        resources.add(number, new Relay(openPeer(node), guard, holding));
      } catch (error) {
        holding.release();
        throw error;
      }
    },
    sendRelayed: (number, frame) => resources.get(number, Relay).send(frame),
    nextRelayed: (number) => resources.get(number, Relay).next(),
  });
}

/**
 * Invariants: no call passes unchecked. `#bytes` is the sum of `#frames`; from `frameBytesMax` on,
 * the other node's port is paused.
 */
class Relay implements Resource {
  readonly #port: FramePort;
  readonly #calls: RefusedCalls;
  readonly #confined: SessionGuard['confined'];
  readonly #frames: Uint8Array[] = [];
  readonly #holding: ShareHolding;
  /** For the client's hello; null once that has passed. */
  #greeting: Uint8Array | null;
  #bytes = 0;
  #isPaused = false;
  #hasRoom = true;
  #hasGreeted = false;
  #ended: ThemisError | null = null;
  readonly #changes = new Waiters();

  constructor(port: FramePort, guard: SessionGuard, holding: ShareHolding) {
    const check = new CallCheck(guard);
    this.#holding = holding;
    this.#greeting = Buffer.from(guard.client ?? '');
    this.#port = port;
    this.#confined = guard.confined;
    this.#calls = new RefusedCalls((body) => {
      try {
        check.checkRelayed(body);
        return null;
      } catch (error) {
        if (isThemisError(error, 'THEMIS_PERMISSION_DENIED')) return error;
        throw error;
      }
    });
    port.listener = {
      received: (frame) => this.#received(Uint8Array.from(frame)),
      drained: () => {
        this.#hasRoom = true;
        this.#changes.wake();
      },
      ended: (error) => this.#end(error),
    };
  }

  /** Resolves when there is room for another frame. */
  async send(frame: Buffer): Promise<void> {
    if (this.#confined && !this.#hasGreeted) {
      throw this.#ended ?? malformed('A relayed frame came before the hello of its node.');
    }
    const { passed, failures } = this.#calls.split(frame);
    if (passed.length > 0) this.#hasRoom = this.#port.send(this.#named(passed));
    if (failures.length > 0) {
      // The client must get the other node's hello first. A slow client delays its failures.
      while ((!this.#hasGreeted || this.#isPaused) && this.#ended === null) {
        await this.#changes.wait();
      }
      this.#received(failures);
    }
    while (!this.#hasRoom && this.#ended === null) await this.#changes.wait();
  }

  /** The next frame of the other node. Throws when the connection has ended. */
  async next(): Promise<Uint8Array> {
    for (;;) {
      const frame = this.#frames.shift();
      if (frame === undefined) {
        if (this.#ended !== null) throw this.#ended;
        await this.#changes.wait();
        continue;
      }
      this.#bytes -= frame.length;
      assert(this.#frames.length > 0 || this.#bytes === 0, 'no bytes are counted without a frame');
      if (this.#isPaused && this.#bytes < limits.frameBytesMax) {
        this.#isPaused = false;
        this.#port.resume();
        this.#changes.wake();
      }
      return frame;
    }
  }

  close(): void {
    this.#port.end();
    this.#end(null);
  }

  #named(frame: Uint8Array): Uint8Array {
    const greeting = this.#greeting;
    this.#greeting = null;
    return greeting === null ? frame : withGreeting(bufferOf(frame), greeting);
  }

  #received(frame: Uint8Array): void {
    this.#hasGreeted = true;
    this.#frames.push(frame);
    this.#bytes += frame.length;
    this.#changes.wake();
    if (this.#isPaused || this.#bytes < limits.frameBytesMax) return;
    this.#isPaused = true;
    this.#port.pause();
  }

  #end(error: Error | null): void {
    const message = error?.message ?? 'the connection was closed';
    this.#holding.release();
    this.#ended ??= new ThemisError('THEMIS_UNAVAILABLE', message);
    this.#changes.wake();
  }
}
