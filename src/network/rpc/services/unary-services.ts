/** The services whose every method has one request and one answer, for any gRPC client. */
import { LeaseServiceDefinition } from '../generated/themis/v1/lease.ts';
import { TransactionServiceDefinition } from '../generated/themis/v1/transaction.ts';
import {
  type Method,
  type ServedMethodDefinition,
  type ServiceDefinition,
  unary,
} from '../server/method.ts';
import type { ServerCall } from '../server/server-call.ts';

/** A handler need not build an answer that has no fields. */
type UnaryAnswer<Response> = keyof Response extends never ? Promise<void> : Promise<Response>;

export type HandlersOf<Methods> = {
  readonly [Name in keyof Methods]: Methods[Name] extends ServedMethodDefinition<
    infer Request,
    infer Response
  >
    ? (request: Request, call: ServerCall) => UnaryAnswer<Response>
    : never;
};

export type LeaseHandlers = HandlersOf<LeaseServiceDefinition['methods']>;
export type TransactionHandlers = HandlersOf<TransactionServiceDefinition['methods']>;

export const leaseService = unaryService(LeaseServiceDefinition);
export const transactionService = unaryService(TransactionServiceDefinition);

function unaryService<Methods extends Record<string, ServedMethodDefinition<unknown, unknown>>>(
  service: ServiceDefinition & { readonly methods: Methods },
): (handlers: HandlersOf<Methods>) => Method[] {
  return (handlers) =>
    Object.entries(service.methods).map(([name, method]) => {
      // Types cannot express that `name` selects both the handler and its request.
      const handle = handlers[name] as (request: unknown, call: ServerCall) => Promise<unknown>;
      return unary(service, method, (...given) => handle(...given).then((answer) => answer ?? {}));
    });
}
