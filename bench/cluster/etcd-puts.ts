/**
 * Puts into etcd as bare HTTP/2 frames (RFC 9113). Its client for Node.js would take more processor
 * time than a member, and h2load neither sees a refusal nor counts from when a call was due.
 * No header of an answer is decoded: gRPC sends a message only if a unary call succeeds.
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import { hostPortOf, must, ThemisError } from '../../src/runtime/base/index.ts';
import { grpcMessageOf } from '../harness/index.ts';

const types = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, windowUpdate: 8 };
const flags = { endStream: 1, ack: 1, endHeaders: 4 };
const frameHeadBytes = 9;
const initialWindowBytes = 65_535;
/** Enough for the answers to twenty million puts. */
const receiveWindowBytes = 2 ** 30;

function frame(type: number, flag: number, stream: number, payload: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(frameHeadBytes + payload.length);
  bytes.writeUIntBE(payload.length, 0, 3);
  bytes.writeUInt16BE((type << 8) | flag, 3);
  bytes.writeUInt32BE(stream, 5);
  bytes.set(payload, frameHeadBytes);
  return bytes;
}

/** HPACK (RFC 7541): the first call adds four fields to the table, and later calls index them. */
function headersOf(address: string) {
  const fields = [
    ...[':path', '/etcdserverpb.KV/Put', ':authority', address],
    ...['content-type', 'application/grpc', 'te', 'trailers'],
  ].map((text, at) => `${at % 2 === 0 ? '\x40' : ''}${String.fromCharCode(text.length)}${text}`);
  const postOverHttp = '\x83\x86';
  return {
    first: Buffer.from(`${postOverHttp}${fields.join('')}`, 'latin1'),
    later: Buffer.from(`${postOverHttp}\xc1\xc0\xbf\xbe`, 'latin1'),
  };
}

/** A put that etcd does not take rejects with THEMIS_OVERLOADED. */
export async function connectEtcdPuts(address: string) {
  const socket = connect({ ...must(hostPortOf(address), 'an address'), noDelay: true });
  await once(socket, 'connect');
  const headers = headersOf(address);
  const calls = new Map<number, { resolve(): void; reject(error: Error): void }>();
  const refusal = new ThemisError('THEMIS_OVERLOADED', 'etcd refused a put.');
  const waiting: { readonly stream: number; readonly message: Buffer }[] = [];
  let [nextStream, windowBytes] = [1, initialWindowBytes];
  let unread = Buffer.alloc(0);
  const flush = (): void => {
    const frames: Buffer[] = [];
    for (const { stream, message } of waiting) {
      if (message.length > windowBytes) break;
      windowBytes -= message.length;
      const fields = stream === 1 ? headers.first : headers.later;
      frames.push(frame(types.headers, flags.endHeaders, stream, fields));
      frames.push(frame(types.data, flags.endStream, stream, message));
    }
    waiting.splice(0, frames.length / 2);
    if (frames.length > 0) socket.write(Buffer.concat(frames));
  };
  const receive = (type: number, flag: number, stream: number, payload: Buffer): void => {
    if (type === types.windowUpdate && stream === 0) windowBytes += payload.readUInt32BE();
    else if ((type === types.settings || type === types.ping) && flag !== flags.ack) {
      socket.write(frame(type, flags.ack, 0, type === types.ping ? payload : Buffer.alloc(0)));
    } else if (type === types.data || type === types.reset || flag & flags.endStream) {
      if (type === types.data) calls.get(stream)?.resolve();
      else calls.get(stream)?.reject(refusal);
      calls.delete(stream);
    }
  };
  socket.on('data', (bytes: Buffer) => {
    unread = Buffer.concat([unread, bytes]);
    while (unread.length >= frameHeadBytes) {
      const end = frameHeadBytes + unread.readUIntBE(0, 3);
      if (unread.length < end) break;
      const payload = unread.subarray(frameHeadBytes, end);
      receive(unread.readUInt8(3), unread.readUInt8(4), unread.readUInt32BE(5), payload);
      unread = unread.subarray(end);
    }
    flush();
  });
  socket.on('end', () => socket.destroy(new ThemisError('THEMIS_TASK_FAILED', 'etcd hung up.')));
  const increment = Buffer.alloc(4);
  increment.writeUInt32BE(receiveWindowBytes);
  socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
  socket.write(frame(types.settings, 0, 0, Buffer.alloc(0)));
  socket.write(frame(types.windowUpdate, 0, 0, increment));
  const put = (key: string, value: string) => {
    return new Promise<void>((resolve, reject) => {
      const stream = nextStream;
      nextStream += 2;
      calls.set(stream, { resolve, reject });
      if (waiting.push({ stream, message: grpcMessageOf(key, value) }) === 1) queueMicrotask(flush);
    });
  };
  return { put };
}
