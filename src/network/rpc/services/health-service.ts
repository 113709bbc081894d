/** grpc.health.v1: whether this node serves, for probes and load balancers. */
import { ThemisError, Waiters } from '../../../runtime/base/index.js';
import {
  type HealthCheckResponse,
  HealthCheckResponse_ServingStatus,
  HealthDefinition,
} from '../generated/grpc/health/v1/health.js';
import { feed, type Method, serviceOf, unary } from '../server/method.js';

const { SERVING, NOT_SERVING, SERVICE_UNKNOWN } = HealthCheckResponse_ServingStatus;

export class ServingStatus {
  #isServing = false;
  readonly #changes = new Waiters();

  get isServing(): boolean {
    return this.#isServing;
  }

  set isServing(isServing: boolean) {
    if (isServing === this.#isServing) return;
    this.#isServing = isServing;
    this.#changes.wake();
  }

  /** Yields at once, and at every change until the signal is aborted. */
  async *values(signal: AbortSignal): AsyncIterable<boolean> {
    signal.addEventListener('abort', () => this.#changes.wake(), { once: true });
    let told: boolean | null = null;
    while (!signal.aborted) {
      if (told === this.#isServing) await this.#changes.wait();
      else {
        told = this.#isServing;
        yield told;
      }
    }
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
      let sent: HealthCheckResponse | null = null;
      for await (const _ of health.values(signal)) {
        const next = statusOf(service);
        if (next.status !== sent?.status) yield next;
        sent = next;
      }
    }),
  ];
}
