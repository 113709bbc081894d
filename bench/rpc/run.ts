/**
 * Serves calls that do nothing, and lets others load the server: h2load for unary calls, a client
 * in this process for sessions, whose cost is that of both ends.
 */
import { performance } from 'node:perf_hooks';
import type { ServiceDefinition } from '@grpc/grpc-js';
import {
  RpcClient,
  RpcServer,
  type ShardingHandlers,
  shardingService,
} from '../../src/network/rpc/index.ts';
import { ThemisError } from '../../src/runtime/base/index.ts';
import { nodeClock, nodeTimers } from '../../src/runtime/io/index.ts';
import { loadUnary, type Sample, sampleOfTimes } from '../harness/index.ts';

export const servers = ['themis', 'grpc-js'] as const;

export interface RpcRun {
  readonly kind: 'unary' | 'session';
  readonly server: (typeof servers)[number];
  /** For files; removed by the caller. */
  readonly folder: string;
  readonly inFlight: number;
  readonly valueBytes: number;
  readonly calls: number;
}

const putPath = '/themis.v1.ShardingService/Put';

export async function runRpc(run: RpcRun): Promise<Sample> {
  const { port, close } = await (run.server === 'themis' ? serveThemis() : serveGrpcJs());
  try {
    const load = run.kind === 'unary' ? loadCalls : loadSession;
    await load(run, port, Math.ceil(run.calls / 4)); // Warms the compiler up.
    const before = process.cpuUsage();
    const began = performance.now();
    const latenciesUs = await load(run, port, run.calls);
    const elapsedMs = performance.now() - began;
    const { user, system } = process.cpuUsage(before);
    return sampleOfTimes(latenciesUs, {
      elapsedMs,
      cpuUsPerOperation: (user + system) / latenciesUs.length,
      rssMiB: process.memoryUsage().rss / 2 ** 20,
    });
  } finally {
    await close();
  }
}

interface Served {
  readonly port: number;
  close(): Promise<void>;
}

async function serveThemis(): Promise<Served> {
  const nothing = (): Promise<void> => Promise.resolve();
  const handlers: ShardingHandlers = {
    put: nothing,
    delete: nothing,
    batch: nothing,
    increment: async () => ({ value: 0 }),
    commit: async () => ({ sums: [] }),
    get: async () => ({ value: undefined }),
    scan: async function* () {},
    watch: async function* () {},
    status: () => ({ version: '', node: 0, replicas: [] }),
    session: (port) => {
      port.listener = {
        received: (frame) => {
          if (!port.send(frame)) port.pause();
        },
        drained: () => port.resume(),
        ended: () => undefined,
      };
    },
  };
  const server = await RpcServer.listen({
    host: '127.0.0.1',
    port: 0,
    certificates: null,
    clock: nodeClock(),
    timers: nodeTimers(),
    interceptors: [],
    methods: shardingService(handlers),
  });
  return { port: server.port, close: () => server.stop() };
}

/** Without decoding: the server of the library at its best. */
async function serveGrpcJs(): Promise<Served> {
  const { Server, ServerCredentials } = await import('@grpc/grpc-js');
  const server = new Server({ 'grpc.enable_channelz': 0 });
  const same = (bytes: Buffer): Buffer => bytes;
  const put = {
    path: putPath,
    requestStream: false,
    responseStream: false,
    requestSerialize: same,
    requestDeserialize: same,
    responseSerialize: same,
    responseDeserialize: same,
  };
  const definition: ServiceDefinition = { put };
  const answer = (_: unknown, done: (error: null, value: Buffer) => void): void => {
    done(null, Buffer.alloc(0));
  };
  server.addService(definition, { put: answer });
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) => {
      if (error === null) resolve(bound);
      else reject(error);
    });
  });
  return { port, close: async () => server.forceShutdown() };
}

/** How long each call took, in microseconds. */
async function loadCalls(run: RpcRun, port: number, calls: number): Promise<number[]> {
  const url = `http://127.0.0.1:${port}${putPath}`;
  const answered = (await loadUnary({ ...run, call: 'put', url, calls })).calls;
  if (answered.length === calls) return answered.map(({ durationUs }) => durationUs);
  const message = `${calls - answered.length} of ${calls} calls failed.`;
  throw new ThemisError('THEMIS_TASK_FAILED', message);
}

/** Each frame is answered by the same one. */
async function loadSession(run: RpcRun, port: number, calls: number): Promise<number[]> {
  const client = new RpcClient({ certificates: null, timers: nodeTimers() });
  const channel = client.channel(`127.0.0.1:${port}`);
  const session = channel.openSession();
  const frame = Buffer.alloc(run.valueBytes, 97);
  const latencies: number[] = [];
  const begun: number[] = [];
  const send = (): void => {
    begun.push(performance.now());
    session.send(frame);
  };
  await new Promise<void>((resolve, reject) => {
    session.listener = {
      received: () => {
        latencies.push((performance.now() - (begun[latencies.length] as number)) * 1000);
        if (begun.length < calls) send();
        if (latencies.length === calls) resolve();
      },
      drained: () => undefined,
      ended: reject,
    };
    for (let i = 0; i < Math.min(run.inFlight, calls); i++) send();
  });
  session.end();
  channel.close();
  return latencies;
}
