/** ShardingService: reads and writes of any gRPC client, and sessions of our own. */
import type { FramePort } from '../../../runtime/io/index.ts';
import {
  type BatchRequest,
  type DeleteRequest,
  type GetRequest,
  type GetResponse,
  type IncrementRequest,
  type IncrementResponse,
  type PutRequest,
  type ScanRequest,
  type ScanResponse,
  type ShardingServiceCommitRequest,
  type ShardingServiceCommitResponse,
  ShardingServiceDefinition,
  type StatusResponse,
  type WatchRequest,
  type WatchResponse,
} from '../generated/themis/v1/sharding.ts';
import { feed, list, type Method, port, unary } from '../server/method.ts';
import type { ServerCall } from '../server/server-call.ts';

export interface ShardingHandlers {
  put(request: PutRequest, call: ServerCall): Promise<void>;
  get(request: GetRequest, call: ServerCall): Promise<GetResponse>;
  delete(request: DeleteRequest, call: ServerCall): Promise<void>;
  increment(request: IncrementRequest, call: ServerCall): Promise<IncrementResponse>;
  batch(request: BatchRequest, call: ServerCall): Promise<void>;
  commit(
    request: ShardingServiceCommitRequest,
    call: ServerCall,
  ): Promise<ShardingServiceCommitResponse>;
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
