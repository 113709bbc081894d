/** Sizes and compaction of a store behind a connection: both ends. */
import { ThemisError } from '../../runtime/base/index.js';
import { type BodyReader, bodyOf, jsonBody } from '../../runtime/codec/index.js';
import type { KeyTotals, StoreSpace } from '../../store/contract/index.js';
import type { Caller } from '../frames/index.js';
import { methods } from './calls.js';

const kinds = { size: 0, compact: 1, totals: 2 } as const;

export async function answerSpace(
  space: StoreSpace,
  body: BodyReader,
  checkCompact: () => void = () => undefined,
): Promise<Uint8Array | undefined> {
  const kind = body.u8();
  const [start, end] = [Buffer.from(body.blob()), Buffer.from(body.blob())];
  if (kind === kinds.totals) return jsonBody(await space.totals());
  if (kind === kinds.compact) {
    checkCompact();
    await space.compact(start, end);
    return undefined;
  }
  if (kind !== kinds.size) throw new ThemisError('THEMIS_MESSAGE_INVALID', 'No call about space.');
  const bytes = await space.approximateSize(start, end);
  return bodyOf((answer) => answer.varint(bytes));
}

export function remoteSpace(caller: Caller, group: number): StoreSpace {
  const begin = (kind: number, start: Uint8Array, end: Uint8Array): void => {
    const body = caller.begin(methods.space);
    body.varint(group);
    body.u8(kind);
    body.blob(start);
    body.blob(end);
  };
  const none = new Uint8Array(0);
  return {
    async approximateSize(start, end) {
      begin(kinds.size, start, end);
      return caller.read((answer) => answer?.varint() ?? 0);
    },
    async compact(start, end) {
      begin(kinds.compact, start, end);
      await caller.read(() => undefined);
    },
    async totals() {
      begin(kinds.totals, none, none);
      return caller.read((answer) => answer?.json() as KeyTotals);
    },
  };
}
