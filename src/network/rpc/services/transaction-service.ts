/** TransactionService: transactions of any gRPC client. */
import {
  type ListUnfinishedRequest,
  type ListUnfinishedResponse,
  type ReadRequest,
  type ReadResponse,
  type ResolveRequest,
  type ResolveResponse,
  TransactionServiceDefinition,
  type WriteRequest,
} from '../generated/themis/v1/transaction.js';
import { type Method, unary } from '../server/method.js';

export interface TransactionHandlers {
  read(request: ReadRequest): Promise<ReadResponse>;
  write(request: WriteRequest): Promise<void>;
  listUnfinished(request: ListUnfinishedRequest): Promise<ListUnfinishedResponse>;
  resolve(request: ResolveRequest): Promise<ResolveResponse>;
}

const service = TransactionServiceDefinition;
const { methods } = service;

export function transactionService(handlers: TransactionHandlers): Method[] {
  return [
    unary(service, methods.read, (request) => handlers.read(request)),
    unary(service, methods.write, (request) => handlers.write(request).then(() => ({}))),
    unary(service, methods.listUnfinished, (request) => handlers.listUnfinished(request)),
    unary(service, methods.resolve, (request) => handlers.resolve(request)),
  ];
}
