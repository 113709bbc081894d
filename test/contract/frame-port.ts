/** The contract of FramePort, as a suite to be called once per implementation. */
import * as assert from 'uvu/assert';
import type { FramePort } from '../../src/runtime/io/index.ts';
import type { Register } from './register.ts';

/** Collects the frames that arrive at one end, and waits for them. */
class Reader {
  readonly frames: string[] = [];
  drains = 0;
  end: Error | null | undefined;
  #wake: () => void = () => undefined;

  constructor(port: FramePort) {
    port.listener = {
      received: (frame) => this.#changed(() => this.frames.push(Buffer.from(frame).toString())),
      drained: () => this.#changed(() => this.drains++),
      ended: (error) =>
        this.#changed(() => {
          this.end = error;
        }),
    };
  }

  async until(isReached: () => boolean): Promise<void> {
    while (!isReached()) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  #changed(change: () => void): void {
    change();
    this.#wake();
  }
}

export function framePortContract(
  test: Register,
  name: string,
  connect: () => Promise<[FramePort, FramePort]>,
): void {
  test(`${name}: frames of any size arrive whole and in order, in both directions`, async () => {
    const [one, two] = await connect();
    const [atOne, atTwo] = [new Reader(one), new Reader(two)];
    const sent = [1, 0, 70_000, 5, 1 << 20, 300_000].map((length, i) => `${i}`.repeat(length));
    for (const text of sent) {
      one.send(Buffer.from(text));
      two.send(Buffer.from(text));
    }
    await atTwo.until(() => atTwo.frames.length === sent.length);
    await atOne.until(() => atOne.frames.length === sent.length);
    assert.ok(sent.every((text, i) => atOne.frames[i] === text && atTwo.frames[i] === text));
    one.end();
    await atTwo.until(() => atTwo.end !== undefined);
  });

  test(`${name}: an end comes behind what was sent, once, and to both`, async () => {
    const [one, two] = await connect();
    const [atOne, atTwo] = [new Reader(one), new Reader(two)];
    for (let i = 0; i < 100; i++) one.send(Buffer.from(`${i}`));
    one.end();
    one.end();
    await atTwo.until(() => atTwo.end !== undefined);
    await atOne.until(() => atOne.end !== undefined);
    assert.is(atTwo.frames.length, 100);
    assert.equal([atOne.end, atTwo.end], [null, null]);
  });

  test(`${name}: a sender is told to wait while the other end pauses`, async () => {
    const [one, two] = await connect();
    const [atOne, atTwo] = [new Reader(one), new Reader(two)];
    two.pause();
    let sent = 0;
    for (let hasRoom = true; hasRoom && sent < 100; sent++) {
      hasRoom = one.send(Buffer.alloc(1 << 20));
      await new Promise((resolve) => setImmediate(resolve));
    }
    assert.ok(sent < 100, 'what waits is bounded');
    assert.is(atOne.drains, 0);
    two.resume();
    await atTwo.until(() => atTwo.frames.length === sent);
    await atOne.until(() => atOne.drains === 1);
    two.end();
    await atOne.until(() => atOne.end !== undefined);
  });
}
