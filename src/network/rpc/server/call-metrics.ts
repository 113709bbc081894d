/**
 * Rate, errors and duration of each method, under the names and labels of go-grpc-prometheus: so
 * common dashboards work.
 */
import {
  type Counter,
  type Histogram,
  logLinearBounds,
  type MetricsArena,
} from '../../../runtime/telemetry/index.ts';
import { statusCodes } from '../status-codes.ts';
import type { Interceptor } from './call-runner.ts';
import type { Method } from './method.ts';

interface MethodMetrics {
  readonly started: Counter;
  readonly received: Counter;
  readonly sent: Counter;
  /** Indexed by gRPC status code. */
  readonly handled: readonly (Counter | undefined)[];
  readonly seconds: Histogram;
}

const types: Readonly<Record<Method['kind'], string>> = {
  unary: 'unary',
  list: 'server_stream',
  feed: 'server_stream',
  port: 'bidi_stream',
};

export function callMetrics(arena: MetricsArena, methods: readonly Method[]): Interceptor {
  const all = new Map(methods.map((method) => [method.path, define(arena, method)]));
  return {
    begin: ({ path }) => all.get(path)?.started.inc(),
    message: ({ path }, direction) => all.get(path)?.[direction].inc(),
    end: ({ path, tookMs }, { code }) => {
      const metrics = all.get(path);
      metrics?.handled[code]?.inc();
      metrics?.seconds.observe(tookMs / 1000);
    },
  };
}

function define(arena: MetricsArena, { path, kind }: Method): MethodMetrics {
  const [, grpc_service = '', grpc_method = ''] = path.split('/');
  const labels = { grpc_type: types[kind], grpc_service, grpc_method };
  const handled: Counter[] = [];
  for (const [name, code] of [['OK', 0] as const, ...Object.entries(statusCodes)]) {
    handled[code] = arena.counter('grpc_server_handled_total', 'Calls that have ended.', {
      ...labels,
      grpc_code: labelOf(name),
    });
  }
  return {
    started: arena.counter('grpc_server_started_total', 'Calls that have begun.', labels),
    received: arena.counter('grpc_server_msg_received_total', 'Messages of callers.', labels),
    sent: arena.counter('grpc_server_msg_sent_total', 'Messages to callers.', labels),
    handled,
    seconds: arena.histogram(
      'grpc_server_handling_seconds',
      'Time from the headers of a call to its end.',
      logLinearBounds(0.0001, 10),
      labels,
    ),
  };
}

/** `NotFound` for NOT_FOUND; gRPC's libraries spell one code in American English. */
function labelOf(name: string): string {
  if (name === 'OK') return name;
  if (name === 'CANCELLED') return 'Canceled';
  return name.toLowerCase().replace(/(?:^|_)([a-z])/g, (_, letter: string) => letter.toUpperCase());
}
