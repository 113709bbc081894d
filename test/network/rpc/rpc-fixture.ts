/** A server over a Map on a real socket of the loopback interface, and channels to it. */

import { HealthDefinition } from '../../../src/network/rpc/generated/grpc/health/v1/health.ts';
import {
  healthService,
  PeerNetwork,
  type RpcChannel,
  RpcClient,
  RpcServer,
  ServingStatus,
  type ShardingHandlers,
  shardingService,
} from '../../../src/network/rpc/index.ts';
import type { Interceptor } from '../../../src/network/rpc/server/call-runner.ts';
import type { Method } from '../../../src/network/rpc/server/method.ts';
import type { CertificateFolder } from '../../../src/network/security/index.ts';
import { codeOf } from '../../../src/runtime/base/index.ts';
import {
  type Clock,
  type ConnectionBounds,
  type FramePort,
  nodeClock,
  nodeTimers,
  type ServeBytes,
  type Timers,
} from '../../../src/runtime/io/index.ts';

export interface Fixture {
  readonly server: RpcServer;
  readonly health: ServingStatus;
  channel(): Promise<RpcChannel>;
  close(): Promise<void>;
}

export function mapHandlers(values = new Map<string, Buffer>()): ShardingHandlers {
  return {
    put: async ({ key, value }) => {
      values.set(key.toString('latin1'), Buffer.from(value));
    },
    get: async ({ key }) => ({ value: values.get(key.toString('latin1')) }),
    delete: async ({ key }) => {
      values.delete(key.toString('latin1'));
    },
    increment: async ({ by = 1 }) => ({ value: by }),
    commit: async () => ({ sums: [] }),
    batch: async ({ operations }) => {
      for (const { operation } of operations) {
        if (operation?.$case === 'delete') values.delete(operation.value.toString('latin1'));
      }
    },
    scan: async function* () {
      for (const [key, value] of values) {
        yield { entries: [{ key: Buffer.from(key, 'latin1'), value }] };
      }
    },
    watch: async function* () {},
    status: () => ({ version: '1.2.3', node: 3, replicas: [] }),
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
}

/** The methods of a node that takes no part in consensus yet, and so drops all packets. */
export function consensusMethods(): Method[] {
  const timers = nodeTimers();
  const client = new RpcClient({ certificates: null, timers });
  const places = (): never => {
    throw new Error('the network is never connected');
  };
  return new PeerNetwork({ client, timers, places, isExpired: () => false }).methods;
}

export interface FixtureOptions {
  readonly handlers?: Partial<ShardingHandlers>;
  readonly certificates?: CertificateFolder | null;
  readonly clock?: Clock;
  readonly timers?: Timers;
  readonly interceptors?: readonly Interceptor[];
  /** Beside those of the fixture. */
  readonly methods?: readonly Method[];
  readonly serve?: ServeBytes;
  readonly bounds?: ConnectionBounds;
  readonly refused?: () => void;
}

export async function startFixture({
  handlers = {},
  certificates = null,
  clock = nodeClock(),
  timers = nodeTimers(),
  interceptors = [],
  methods = [],
  serve,
  bounds,
  refused,
}: FixtureOptions = {}): Promise<Fixture> {
  const health = new ServingStatus();
  health.isServing = true;
  const sharding = shardingService({ ...mapHandlers(), ...handlers });
  const server = await RpcServer.listen({
    host: '127.0.0.1',
    port: 0,
    certificates,
    clock,
    timers,
    interceptors,
    serve,
    bounds,
    refused,
    methods: [...sharding, ...healthService(health, sharding), ...methods],
  });
  const channels: RpcChannel[] = [];
  return {
    server,
    health,
    channel: async () => {
      const address = `127.0.0.1:${server.port}`;
      const client = new RpcClient({ certificates: null, timers: nodeTimers() });
      const channel = client.channel(address);
      channels.push(channel);
      return channel;
    },
    close: async () => {
      for (const channel of channels) channel.close();
      await server.stop();
    },
  };
}

/** Sends a frame to a server that returns what it gets. */
export function echoes(session: FramePort): (text: string) => Promise<string> {
  let take = (_: string): void => undefined;
  session.listener = {
    received: (frame) => take(Buffer.from(frame).toString()),
    drained: () => undefined,
    ended: (error) => take(`ended ${codeOf(error)}`),
  };
  return (text) => {
    const answer = new Promise<string>((resolve) => {
      take = resolve;
    });
    if (text !== '') session.send(Buffer.from(text));
    return answer;
  };
}

/** Resolves when the peer answers. */
export async function checkHealth(channel: RpcChannel, timeoutMs: number): Promise<void> {
  await channel.call(
    HealthDefinition,
    HealthDefinition.methods.check,
    { service: '' },
    { timeoutMs },
  );
}
