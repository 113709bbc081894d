/** A session's frame on `themis/1`. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { RecordWriter, recordKinds } from '../../../src/network/rpc/bare/records.ts';
import { encodeBytesMessage } from '../../../src/network/rpc/bytes-message.ts';
import { BusyLoop } from '../resilience/busy-loop.ts';
import { FedSocket, record } from './records-by-hand.ts';

test('a frame leaves in its tick, as the message that gRPC would carry', () => {
  for (const length of [0, 1, 127, 128, 2_048, 2_049, 16_383, 16_384, 2 ** 21 - 1, 2 ** 21]) {
    const frame = Buffer.alloc(length, 7);
    const socket = new FedSocket();
    let corks = 0;
    socket.cork = () => void corks++;
    socket.uncork = () => void corks--;
    new RecordWriter(socket, new BusyLoop().timers).writeFrame(frame);
    const expected = record(recordKinds.message, Buffer.from(encodeBytesMessage([frame])));
    assert.ok(corks === 0 && Buffer.concat(socket.written).equals(expected), `${length} bytes`);
  }
});

test.run();
