/** Readers of the bodies that a BodyWriter wrote. */
import { ByteReader } from '../base/index.js';

export type BodyReader = ByteReader<Buffer>;

export function bodyReader(bytes: Buffer = Buffer.alloc(0)): BodyReader {
  return new ByteReader('A message', bytes);
}

/** A view retains its whole buffer, so one that covers less than a quarter of it is copied. */
export function retainable(view: Buffer): Buffer {
  return view.length * 4 >= view.buffer.byteLength ? view : Buffer.from(view);
}
