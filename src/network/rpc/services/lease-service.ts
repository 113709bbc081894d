/** LeaseService: leases of any gRPC client. */
import {
  type AcquireRequest,
  type AcquireResponse,
  LeaseServiceDefinition,
  type LeaseServiceListResponse,
  type LeaseServiceWriteRequest,
  type ReleaseRequest,
  type RenewRequest,
} from '../generated/themis/v1/lease.js';
import { type Method, unary } from '../server/method.js';
import type { ServerCall } from '../server/server-call.js';

export interface LeaseHandlers {
  acquire(request: AcquireRequest, call: ServerCall): Promise<AcquireResponse>;
  renew(request: RenewRequest): Promise<void>;
  release(request: ReleaseRequest): Promise<void>;
  write(request: LeaseServiceWriteRequest): Promise<void>;
  list(): Promise<LeaseServiceListResponse>;
}

const service = LeaseServiceDefinition;
const { methods } = service;

export function leaseService(handlers: LeaseHandlers): Method[] {
  const done = (): object => ({});
  return [
    unary(service, methods.acquire, (request, call) => handlers.acquire(request, call)),
    unary(service, methods.renew, (request) => handlers.renew(request).then(done)),
    unary(service, methods.release, (request) => handlers.release(request).then(done)),
    unary(service, methods.write, (request) => handlers.write(request).then(done)),
    unary(service, methods.list, () => handlers.list()),
  ];
}
