/** Bytes of `themis/1` and of gRPC that a test writes itself, and a socket in memory to feed. */
import { EventEmitter } from 'node:events';
import {
  greeting,
  RecordReader,
  recordKinds,
  statusOfBody,
} from '../../../src/network/rpc/bare/records.ts';
import { errorOf } from '../../../src/network/rpc/error-status.ts';
import type { ByteSocket, ServeBytes } from '../../../src/runtime/io/index.ts';

/** With kind 0 or 1 it is a message of gRPC, plain or compressed. */
export function record(kind: number, body: Uint8Array = Buffer.of(), length = body.length): Buffer {
  const head = Buffer.of(kind, 0, 0, 0, 0);
  head.writeUInt32BE(length, 1);
  return Buffer.concat([head, body]);
}

export function opening(method: string, headers: object = {}): Buffer {
  const path = `/themis.v1.ShardingService/${method}`;
  return record(recordKinds.open, Buffer.from(JSON.stringify({ ':path': path, ...headers })));
}

/** The end of a connection that the server holds. */
export class FedSocket extends EventEmitter implements ByteSocket {
  readonly written: Uint8Array[] = [];
  destroyed = false;
  isPaused = false;
  /** False: the client does not read. */
  isRead = true;
  writableLength = 0;

  feed(...chunks: readonly Buffer[]): this {
    for (const chunk of chunks) if (!this.destroyed) this.emit('data', chunk);
    return this;
  }

  /** The statuses and the farewell that were written, and `closed`. */
  ends(): string[] {
    const ends: string[] = [];
    const reader = new RecordReader({
      admit: (kind) => kind === recordKinds.status || kind === recordKinds.farewell,
      take: (kind, body) => {
        const code = body[0] === 0 ? 'OK' : errorOf(statusOfBody(body)).code;
        ends.push(kind === recordKinds.farewell ? `farewell ${code}` : code);
      },
    });
    reader.push(Buffer.concat(this.written).subarray(greeting.length));
    return this.destroyed ? [...ends, 'closed'] : ends;
  }

  write(chunk: Uint8Array): boolean {
    this.written.push(chunk);
    if (!this.isRead) this.writableLength += chunk.length;
    return this.isRead;
  }

  end(): void {
    if (this.isRead) this.destroy();
  }

  destroy(): void {
    if (this.destroyed) return;
    this.destroyed = true;
    queueMicrotask(() => this.emit('close'));
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
  }

  cork(): void {}
  uncork(): void {}
  setKeepAlive(): void {}
  ref(): void {}
  unref(): void {}
}

/** A listener without a port, and the function that connects to it. */
export function fedListener(): { readonly serve: ServeBytes; connect(): FedSocket } {
  let accept = (_: ByteSocket): void => undefined;
  return {
    serve: (own) => {
      accept = own;
      return {
        address: () => ({ port: 0 }),
        listen: (_, done) => done(),
        on: () => undefined,
        close: (done) => done(),
      };
    },
    connect: () => {
      const socket = new FedSocket();
      accept(socket);
      return socket;
    },
  };
}
