/** The calls of a scan that pauses no shard: both ends. */
import {
  bodyOf,
  bodyReader,
  type Codec,
  fields,
  flag,
  listOf,
  orNull,
  varint,
} from '../../runtime/codec/index.js';
import {
  ListCursor,
  type OpenedRange,
  type RangeRequest,
  type ShardService,
} from '../../store/contract/index.js';
import type { Caller, Handlers } from '../frames/index.js';
import { entries, methods, readRange, writeRange } from './calls.js';
import { RemoteCursor } from './remote-cursor.js';
import type { ServedCalls } from './served-calls.js';

const point = fields({ ballot: varint, version: varint });
const voters = listOf(fields({ node: varint, incarnation: varint }));

const rangeRequest: Codec<RangeRequest> = fields({
  range: { write: writeRange, read: readRange },
  count: varint,
  isAlone: flag,
  since: orNull(point),
  confirms: flag,
});

/** `whole`: the entries of the answer are all, and the node has closed the cursor. */
const cursorStates = { refused: 0, whole: 1, open: 2 } as const;

export function openRemoteRange(
  caller: Caller,
  group: number,
  request: RangeRequest,
): Promise<OpenedRange> {
  const number = caller.newResource();
  const body = caller.begin(methods.openRange);
  body.varint(group);
  body.varint(number);
  rangeRequest.write(body, request);
  return caller.read((sent) => {
    const answer = sent ?? bodyReader();
    const opened = { point: point.read(answer), voters: voters.read(answer) };
    const state = answer.u8();
    if (state === cursorStates.refused) return { ...opened, cursor: null };
    const first = entries.read(answer);
    if (state === cursorStates.whole) {
      return { ...opened, cursor: new ListCursor(first, request.range) };
    }
    return { ...opened, cursor: new RemoteCursor(caller, number, Promise.resolve()).from(first) };
  });
}

export function rangeHandlers(
  serviceOf: (group: number) => ShardService,
  calls: ServedCalls,
): Handlers {
  return {
    [methods.openRange]: async (body) => {
      const service = serviceOf(body.varint());
      const number = body.varint();
      const request = rangeRequest.read(body);
      const opened = await service.openRange(request);
      const { cursor } = opened;
      const served = cursor && calls.addCursor(number, cursor, calls.holder('iterator'));
      const page = await served?.first(request.count).catch((error: unknown) => {
        calls.resources.close(number);
        throw error;
      });
      if (page?.isWhole === true) calls.resources.close(number);
      return bodyOf((answer) => {
        point.write(answer, opened.point);
        voters.write(answer, [...opened.voters]);
        if (page === undefined) return answer.u8(cursorStates.refused);
        answer.u8(page.isWhole ? cursorStates.whole : cursorStates.open);
        answer.rest(page.bytes);
      });
    },
  };
}
