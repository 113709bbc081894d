/** The contract of transports, as a suite to be called once per implementation. */
import * as assert from 'uvu/assert';
import type { Transport } from '../../src/runtime/io/index.ts';
import type { Register } from './register.ts';

export interface TransportHarness {
  connect(node: number): Transport;
  /** Lets everything that was sent arrive. */
  settle(): Promise<void>;
}

export function transportContract(
  test: Register,
  name: string,
  create: () => TransportHarness,
): void {
  test(`${name}: what is sent arrives whole and in order, in a later turn, together`, async () => {
    const { connect, settle } = create();
    const [one, two] = [connect(1), connect(2)];
    const calls: number[][] = [];
    two.receiver = (packets) => calls.push(packets.map((packet) => packet[0] as number));
    for (const byte of [7, 8, 9]) one.send(2, Uint8Array.of(byte));
    assert.equal(calls, [], 'nothing happens inside send()');
    await settle();
    assert.equal(calls, [[7, 8, 9]]);
    one.send(2, Uint8Array.of(10));
    await settle();
    assert.equal(calls, [[7, 8, 9], [10]]);
  });

  test(`${name}: a receiver may send from within its call`, async () => {
    const { connect, settle } = create();
    const [one, two] = [connect(1), connect(2)];
    const got: number[] = [];
    two.receiver = () => two.send(1, Uint8Array.of(5));
    one.receiver = (packets) => got.push(packets.length);
    one.send(2, Uint8Array.of(1));
    await settle();
    assert.equal(got, [1]);
  });

  test(`${name}: a packet to nobody, and to one who closed, is lost without an error`, async () => {
    const { connect, settle } = create();
    const [one, two] = [connect(1), connect(2)];
    let calls = 0;
    two.receiver = () => {
      calls++;
    };
    one.send(3, Uint8Array.of(1));
    one.send(2, Uint8Array.of(1));
    two.close();
    two.close();
    await settle();
    one.send(2, Uint8Array.of(2));
    two.send(1, Uint8Array.of(3));
    await settle();
    assert.is(calls, 0);
  });

  test(`${name}: a node that comes back is reached again`, async () => {
    const { connect, settle } = create();
    const one = connect(1);
    connect(2).close();
    const again = connect(2);
    const got: number[] = [];
    again.receiver = (packets) => got.push(packets.length);
    one.send(2, Uint8Array.of(1));
    await settle();
    assert.equal(got, [1]);
  });
}
