/**
 * A service at the other end of a connection, described once: the table of its calls makes the
 * object that is called at one end, and the handlers at the other.
 */

import {
  type BodyReader,
  type BodyWriter,
  bodyOf,
  bodyReader,
  type Codec,
  nothing,
} from '../../runtime/codec/index.js';
import type { PendingAnswer } from './answerer.js';
import type { Caller } from './caller.js';
import type { MethodNumber } from './message.js';

/** Begins a call; its arguments may be read until it returns. */
export type Handler = (body: BodyReader) => PendingAnswer;
export type Handlers = Readonly<Record<MethodNumber, Handler>>;

/** Runs work on the current connection, and translates the error when that is lost. */
export type Answered = <T>(work: (caller: Caller) => Promise<T>) => Promise<T>;

type Arguments = readonly unknown[];

interface TableCall<Asked extends Arguments, T> {
  readonly method: MethodNumber;
  /** The arguments in their order. */
  readonly takes: { readonly [At in keyof Asked]-?: Codec<Asked[At]> };
  /** `read` gets the arguments, too: the answer may not repeat them. */
  readonly gives: {
    write(body: BodyWriter, answer: T): void;
    read(body: BodyReader, asked: Asked): T;
  };
  /** See Caller.write. */
  readonly isWrite?: true;
}

export type CallTable<Service> = {
  readonly [Name in keyof Service]: Service[Name] extends (
    ...asked: infer Asked
  ) => Promise<infer T>
    ? TableCall<Asked, T>
    : never;
};

const noAnswer = bodyReader();

/** `begin` writes the prefix of every call. */
export function remoteCalls<Service>(
  table: CallTable<Service>,
  answered: Answered,
  begin: (body: BodyWriter) => void = () => undefined,
): Service {
  const calls = callsOf(table).map(([name, { method, takes, gives, isWrite }]) => {
    const call = (...asked: Arguments): Promise<unknown> => {
      return answered((caller) => {
        const body = caller.begin(method);
        begin(body);
        for (const [at, codec] of takes.entries()) codec.write(body, asked[at]);
        const decode = (answer: BodyReader | null) => gives.read(answer ?? noAnswer, asked);
        return isWrite === true ? caller.write(decode) : caller.read(decode);
      });
    };
    return [name, call];
  });
  return Object.fromEntries(calls) as Service;
}

/** `serviceOf` reads the prefix. */
export function servedCalls<Service>(
  table: CallTable<Service>,
  serviceOf: (body: BodyReader) => Service,
): Handlers {
  const handlers = callsOf(table).map(([name, { method, takes, gives }]) => {
    const handler: Handler = async (body) => {
      const service = serviceOf(body) as Record<string, (...asked: Arguments) => unknown>;
      const answer = await service[name]?.(...takes.map((codec) => codec.read(body)));
      return gives === nothing ? undefined : bodyOf((out) => gives.write(out, answer));
    };
    return [method, handler];
  });
  return Object.fromEntries(handlers) as Handlers;
}

function callsOf<Service>(table: CallTable<Service>): [string, TableCall<Arguments, unknown>][] {
  return Object.entries(table) as [string, TableCall<Arguments, unknown>][];
}
