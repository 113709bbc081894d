/** Answers a read of many keys in slices: it decodes, reads and encodes a few keys in each. */
import { type BodyReader, BodyWriter, bodyReader } from '../../../runtime/codec/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { inSlices, type SlicePace } from '../../../runtime/io/index.ts';
import * as codecs from '../calls/codecs.ts';

type ReadKeys = (keys: Uint8Array[], keysOnly?: boolean) => Promise<(Buffer | undefined)[]>;

/** Whether the list of keys at the position of `body` is longer than a slice. */
export function hasManyKeys(body: BodyReader): boolean {
  const { bytes, at, left } = body;
  const count = body.varint();
  body.reset(bytes, at, at + left);
  return count > limits.sliceKeys;
}

/**
 * `call` is at the keys, which `keysOnly` follows. Other calls run between the slices, so `read`
 * must read a pinned version.
 */
export async function answerInSlices(
  call: BodyReader,
  pace: SlicePace,
  read: ReadKeys,
): Promise<Uint8Array | undefined> {
  const body = bodyReader().reset(call.bytes, call.at, call.at + call.left);
  const keys: Uint8Array[] = [];
  await inSlices(body.varint(), limits.sliceCopiedKeys, pace, (from, to) => {
    const { left } = body;
    for (let at = from; at < to; at++) keys.push(codecs.view.read(body));
    return left - body.left;
  });
  const values = await read(keys, codecs.keysOnly.read(body));
  // A length takes 5 bytes at most.
  const answer = new BodyWriter(values.reduce((sum, value) => sum + 5 + (value?.length ?? 0), 0));
  await inSlices(values.length, limits.sliceCopiedKeys, pace, (from, to) => {
    const { at } = answer;
    codecs.writeValues(answer, values.slice(from, to));
    return answer.at - at;
  });
  return answer.view();
}
