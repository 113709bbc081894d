/**
 * Makes proxies and handlers from the rows of table.ts. A row with `binds: 'commits.track'` is the
 * method `track` of the service `commits` at both ends: `proxyOf` has it, and `serviceHandlers`
 * answers it. Any other row has a handler in `handlersOf`.
 */
import { harmless } from '../../../runtime/base/index.ts';
import type { Codec } from '../../../runtime/codec/index.ts';
import {
  type ArgumentCodecs,
  type Caller,
  type Handlers,
  type ReceivedArguments,
  type SentArguments,
  servedCalls,
  type TableCall,
  type TableHandlers,
} from '../../frames/index.ts';
import { methods, type ServiceName } from './table.ts';

type Methods = typeof methods;

/** Without `strictNullChecks`, as users may compile our declarations, null fits every pattern. */
type BoundMethod<Binds, Service extends ServiceName> = Binds extends null
  ? never
  : Binds extends `${Service}.${infer Method}`
    ? Method
    : never;

/** The rows that are bound to a service, by the names of its methods. */
type RowsOf<Service extends ServiceName> = {
  [Name in keyof Methods as BoundMethod<Methods[Name]['binds'], Service>]: Methods[Name];
};

type ShardCall<Takes extends ArgumentCodecs, Read, Written = never> = TableCall<
  readonly [Codec<number>, ...Takes],
  Read,
  Written
>;

/** A service of one shard, as the calling end has it. */
export type ServiceProxy<Service extends ServiceName, Rows = RowsOf<Service>> = {
  readonly [Method in keyof Rows]: Rows[Method] extends ShardCall<infer Takes, infer Read>
    ? (...asked: SentArguments<Takes>) => Promise<Read>
    : never;
};

/** The methods that the answering end must have for a service. */
type ServedService<Rows> = {
  readonly [Method in keyof Rows]: Rows[Method] extends ShardCall<
    infer Takes,
    unknown,
    infer Written
  >
    ? (...asked: ReceivedArguments<Takes>) => Promise<Written>
    : never;
};

function boundRows(service: ServiceName): { name: keyof Methods; method: string }[] {
  return Object.entries(methods).flatMap(([name, { binds }]) => {
    const [bound, method] = binds?.split('.') ?? [];
    return bound === service && method !== undefined
      ? [{ name: name as keyof Methods, method }]
      : [];
  });
}

export function proxyOf<Service extends ServiceName>(
  service: Service,
  at: AtShard,
): ServiceProxy<Service> {
  const calls = boundRows(service).map(({ name, method }) => [method, at(methods[name] as never)]);
  return Object.fromEntries(calls);
}

/** `find` returns the service of the shard that a call names, or throws. */
export function serviceHandlers<Service extends ServiceName>(
  service: Service,
  find: (shard: number) => ServedService<RowsOf<Service>>,
): Handlers {
  const handlers = boundRows(service).map(({ name, method }) => {
    const handler = (shard: number, ...asked: unknown[]): unknown => {
      const served = find(shard) as Record<string, (...asked: unknown[]) => unknown>;
      return (served[method] as (...asked: unknown[]) => unknown)(...asked);
    };
    return [name, handler];
  });
  return handlersOf(Object.fromEntries(handlers));
}

export function handlersOf(handlers: TableHandlers<typeof methods>): Handlers {
  return servedCalls(methods, handlers);
}

/** Runs work on the current connection, and translates the error when that is lost. */
export type Answered = <T>(work: (caller: Caller) => Promise<T>) => Promise<T>;

/** Turns a row into a function of its arguments. */
export function callOf<Takes extends ArgumentCodecs, Read>(
  answered: Answered,
  method: TableCall<Takes, Read>,
): (...asked: SentArguments<Takes>) => Promise<Read> {
  return (...asked) => answered((caller) => caller.call(method, ...asked));
}

/** Turns a row that begins with a shard or a resource into a function of its other arguments. */
export type AtShard = <Takes extends ArgumentCodecs, Read>(
  method: ShardCall<Takes, Read>,
) => (...asked: SentArguments<Takes>) => Promise<Read>;

export function atShard(answered: Answered, group: number): AtShard {
  return <Read>(method: TableCall<ArgumentCodecs, Read>) =>
    (...asked: readonly unknown[]) =>
      answered((caller) => caller.call(method, ...([group, ...asked] as never[])));
}

/** Closes the resource with this number, without waiting for the answer. */
export function closeResource(caller: Caller, number: number): void {
  if (!caller.servesPins) return;
  caller.call(methods.close, number).catch(harmless('the end of the connection closes it'));
}

/** Pins the connection for a resource; the returned function closes the resource. */
export function keepResource(caller: Caller, number: number): () => void {
  const unpin = caller.pin();
  return () => {
    unpin();
    closeResource(caller, number);
  };
}
