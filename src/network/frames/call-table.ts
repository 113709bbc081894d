/**
 * A call described once, as a row of codecs. `Caller.call` writes the arguments and reads the
 * answer by that row, and `servedCalls` does the reverse at the other end.
 */
import { handOver } from '../../runtime/base/index.ts';
import {
  type BodyReader,
  bodyOf,
  bodyReader,
  type Codec,
  jsonBody,
} from '../../runtime/codec/index.ts';
import type { PendingAnswer } from './answerer.ts';

/** An answer is a body, which may be empty, or no body at all: the message `done`. */
export interface AnswerCodec<Read, Written = Read> {
  encode(answer: Written): Uint8Array | undefined;
  /** `asked` has the arguments of the call, for answers that do not repeat their count or kind. */
  decode(body: BodyReader | null, asked: readonly unknown[]): Read;
}

export type ArgumentCodecs = readonly Codec<unknown, never>[];

/** The arguments as the caller passes them. */
export type SentArguments<Takes extends ArgumentCodecs> = {
  [At in keyof Takes]: Parameters<Takes[At]['write']>[1];
};

/** The arguments as the handler receives them. */
export type ReceivedArguments<Takes extends ArgumentCodecs> = {
  [At in keyof Takes]: ReturnType<Takes[At]['read']>;
};

export interface TableCall<Takes extends ArgumentCodecs, Read, Written = never> {
  readonly number: number;
  readonly takes: Takes;
  readonly gives: AnswerCodec<Read, Written>;
  /** See Caller.write. A function decides by the arguments. */
  readonly isWrite: boolean | ((asked: readonly unknown[]) => boolean);
  /** The call frees something at the other end, so it is sent however many calls are open. */
  readonly makesRoom: boolean;
  /** The last argument is bytes that end the body, and may be long. */
  readonly isBulk?: boolean;
  /** The call reads or closes a pin: see Caller. A function decides by the arguments. */
  readonly usesPin: boolean | ((asked: readonly unknown[]) => boolean);
}

/** Begins a call; the reader is valid until the handler returns. */
export type Handler = (body: BodyReader) => PendingAnswer;
export type Handlers = Readonly<Record<number, Handler>>;

/** Handlers with decoded arguments, by the names of their rows. */
export type TableHandlers<Table> = {
  readonly [Name in keyof Table]?: Table[Name] extends TableCall<
    infer Takes,
    unknown,
    infer Written
  >
    ? (...asked: ReceivedArguments<Takes>) => Written | Promise<Written>
    : never;
};

/** A handler that throws synchronously is answered before any later call. */
export function servedCalls<Table>(table: Table, handlers: TableHandlers<Table>): Handlers {
  const served: Record<number, Handler> = {};
  for (const name of Object.keys(handlers) as (keyof Table)[]) {
    const { number, takes, gives } = table[name] as TableCall<ArgumentCodecs, unknown, unknown>;
    const handler = handlers[name] as (...asked: unknown[]) => unknown;
    served[number] = (body) => {
      const answer = handler(...takes.map((codec) => codec.read(body)));
      return Promise.resolve(answer).then<Uint8Array | undefined, never>(gives.encode);
    };
  }
  return served;
}

const noBody = bodyReader();
const shortAnswerBytes = 256;

/** No answer but success. */
export const done: AnswerCodec<void, unknown> = {
  encode: () => undefined,
  decode: () => undefined,
};

/** `bytesOf` estimates the length of a long answer, to save copies while it is written. */
export function answerOf<Read, Written>(
  codec: {
    write: Codec<Read, Written>['write'];
    read(body: BodyReader, asked: readonly unknown[]): Read;
  },
  bytesOf?: (answer: Written) => number,
): AnswerCodec<Read, Written> {
  return {
    encode: (answer) => {
      // From Node's pool: the outbox copies a short answer, and its own memory would cost more.
      const room = Buffer.allocUnsafe(bytesOf?.(answer) ?? shortAnswerBytes);
      return handOver(bodyOf((body) => codec.write(body, answer), room));
    },
    decode: (body, asked) => codec.read(body ?? noBody, asked),
  };
}

export function jsonAnswer<T>(): AnswerCodec<T> {
  return { encode: jsonBody, decode: (body) => (body ?? noBody).json() as T };
}

/** Bytes that neither end copies. */
export const rawAnswer: AnswerCodec<Buffer, Uint8Array> = {
  encode: (bytes) => bytes,
  decode: (body) => (body ?? noBody).rest(),
};

/** The answer `none` travels as `done`. */
export function orDone<Read, Written, None extends undefined | null | false>(
  none: None,
  { encode, decode }: AnswerCodec<Read, Written>,
): AnswerCodec<Read | None, Written | None> {
  return {
    encode: (answer) => (answer === none ? undefined : encode(answer as Written)),
    decode: (body, asked) => (body === null ? none : decode(body, asked)),
  };
}
