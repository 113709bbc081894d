/** ShardingService: reads and writes of any gRPC client, and sessions of our own. */
import type { FramePort } from '../../../runtime/io/index.ts';
import {
  type ScanRequest,
  type ScanResponse,
  ShardingServiceDefinition,
  type StatusResponse,
  type WatchRequest,
  type WatchResponse,
} from '../generated/themis/v1/sharding.ts';
import { feed, list, type Method, port, unary } from '../server/method.ts';
import type { ServerCall } from '../server/server-call.ts';
import type { HandlersOf } from './unary-services.ts';

type UnaryName = 'put' | 'get' | 'delete' | 'increment' | 'batch' | 'commit';

export interface ShardingHandlers extends HandlersOf<Pick<typeof methods, UnaryName>> {
  scan(request: ScanRequest, call: ServerCall): AsyncIterable<ScanResponse>;
  watch(request: WatchRequest, call: ServerCall): AsyncIterable<WatchResponse>;
  status(call: ServerCall): StatusResponse;
  /** Sets the port's listener at once. */
  session(port: FramePort, call: ServerCall): void;
}

const service = ShardingServiceDefinition;
const { methods } = service;

export function shardingService(handlers: ShardingHandlers): Method[] {
  const done = (): object => ({});
  return [
    unary(service, methods.put, (request, call) => handlers.put(request, call).then(done)),
    unary(service, methods.get, (request, call) => handlers.get(request, call)),
    unary(service, methods.delete, (request, call) => handlers.delete(request, call).then(done)),
    unary(service, methods.increment, (request, call) => handlers.increment(request, call)),
    unary(service, methods.batch, (request, call) => handlers.batch(request, call).then(done)),
    unary(service, methods.commit, (request, call) => handlers.commit(request, call)),
    list(service, methods.scan, (request, call) => handlers.scan(request, call)),
    feed(service, methods.watch, (request, call) => handlers.watch(request, call)),
    unary(service, methods.status, (_, call) => handlers.status(call)),
    {
      ...port(service, methods.session, (frames, call) => handlers.session(frames, call)),
      carriesFrames: true,
    },
  ];
}
