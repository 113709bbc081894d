/** Keeps a list of endpoints up to date. A failed or empty lookup leaves the list unchanged. */
import { harmless, messageOf, ThemisError, untilAborted } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import {
  type RandomStream,
  RunDeadline,
  type TimerHandle,
  type Timers,
} from '../../runtime/io/index.ts';
import type { Endpoint, Resolver } from './endpoint.ts';

export interface DiscoveryOptions {
  readonly resolver: Resolver;
  readonly timers: Timers;
  readonly random: RandomStream;
  /** Called when the endpoints have changed. */
  readonly found: (endpoints: readonly Endpoint[]) => void;
}

export class Discovery {
  /** Why the last lookup failed, or null. */
  failure: string | null = null;
  readonly #options: DiscoveryOptions;
  #known = '';
  #next: TimerHandle | null = null;
  #isSoon = false;
  /** Aborts the running lookup or watch. */
  #controller = new AbortController();
  #isStopped = false;

  constructor(options: DiscoveryOptions) {
    this.#options = options;
  }

  /** Resolves when there are endpoints; rejects with the reason why there are none. */
  async start(): Promise<void> {
    await this.#look();
    this.#wait();
  }

  /** Schedules an early lookup: a caller reached none of the endpoints. */
  refresh(): void {
    if (this.#next === null || this.#isSoon) return;
    this.#isSoon = true;
    this.#next.cancel();
    this.#next = this.#options.timers.after(limits.discoveryMsMin, () => this.#lookAgain());
  }

  stop(): void {
    this.#isStopped = true;
    this.#next?.cancel();
    this.#next = null;
    this.#controller.abort();
  }

  #wait(): void {
    if (this.#isStopped) return;
    const { resolver, random, timers } = this.#options;
    // Jitter, so that clients that started together do not look up together.
    const delayMs = Math.ceil(limits.discoveryMs * (0.5 + random.float()));
    this.#next = timers.after(delayMs, () => this.#lookAgain());
    this.#controller = new AbortController();
    const { signal } = this.#controller;
    resolver.changed?.(signal).then(() => {
      if (!signal.aborted) this.refresh();
    }, harmless('the next lookup comes anyway'));
  }

  #lookAgain(): void {
    this.#next = null;
    this.#isSoon = false;
    this.#controller.abort();
    void this.#look()
      .then(() => null, messageOf)
      .then((failure) => {
        this.failure = failure;
        this.#wait();
      });
  }

  async #look(): Promise<void> {
    const { found, resolver, timers } = this.#options;
    const controller = new AbortController();
    this.#controller = controller;
    const distinct = await lookUp(resolver, timers, controller);
    const known = JSON.stringify(distinct);
    if (known === this.#known || this.#isStopped) return;
    this.#known = known;
    found(distinct);
  }
}

/** Runs one lookup, with a timeout. Rejects if it fails or finds no endpoint. */
export async function lookUp(
  resolver: Resolver,
  timers: Timers,
  controller = new AbortController(),
): Promise<Endpoint[]> {
  const { signal } = controller;
  const timer = new RunDeadline(timers, limits.discoveryTimeoutMs, () => controller.abort());
  try {
    // A DNS lookup cannot be cancelled; after an abort its result is dropped.
    const endpoints = await untilAborted(signal, resolver.resolve(signal));
    const byAddress = new Map(endpoints.map((endpoint) => [endpoint.address, endpoint]));
    if (byAddress.size === 0) throw unavailable('The discovery lists no node.');
    return [...byAddress.values()].slice(0, limits.endpointsMax);
  } catch (error) {
    if (!signal.aborted) throw error;
    throw unavailable(`${resolver.source ?? 'The discovery'} does not answer.`);
  } finally {
    timer.cancel();
  }
}

function unavailable(message: string): ThemisError {
  return new ThemisError(
    'THEMIS_UNAVAILABLE',
    `${message} Check where the client looks for nodes.`,
  );
}
