/** grpc.health.v1: whether this node serves, for probes and load balancers. */
import { ThemisError, Waiters } from '../../../runtime/base/index.ts';
import {
  type HealthCheckResponse,
  HealthCheckResponse_ServingStatus,
  HealthDefinition,
} from '../generated/grpc/health/v1/health.ts';
import { feed, type Method, serviceOf, unary } from '../server/method.ts';

const { SERVING, NOT_SERVING, SERVICE_UNKNOWN } = HealthCheckResponse_ServingStatus;

export class ServingStatus {
  #isServing = false;
  /** Woken at every change of `isServing`. */
  readonly changes = new Waiters();

  get isServing(): boolean {
    return this.#isServing;
  }

  set isServing(isServing: boolean) {
    if (isServing === this.#isServing) return;
    this.#isServing = isServing;
    this.changes.wake();
  }
}

/** Answers for the services of `served` by their names; an empty name means the node. */
export function healthService(health: ServingStatus, served: readonly Method[]): Method[] {
  const names = new Set(['', HealthDefinition.fullName, ...served.map(serviceOf)]);
  const statusOf = (service: string): HealthCheckResponse => {
    if (!names.has(service)) return { status: SERVICE_UNKNOWN };
    return { status: health.isServing ? SERVING : NOT_SERVING };
  };
  const { methods } = HealthDefinition;
  return [
    unary(HealthDefinition, methods.check, ({ service }) => {
      if (names.has(service)) return statusOf(service);
      throw new ThemisError('THEMIS_KEY_NOT_FOUND', `This node has no service ${service}.`);
    }),
    feed(HealthDefinition, methods.watch, async function* ({ service }, { signal }) {
      signal.addEventListener('abort', () => health.changes.wake(), { once: true });
      let sent: HealthCheckResponse | null = null;
      while (!signal.aborted) {
        const next = statusOf(service);
        if (next.status === sent?.status) await health.changes.wait();
        else yield next;
        sent = next;
      }
    }),
  ];
}
