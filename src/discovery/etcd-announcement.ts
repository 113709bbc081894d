/**
 * Lists a node in etcd while it runs: a key with a lease, which the node renews. If the node exits
 * without revoking the lease, etcd deletes the key half a minute later.
 */
import { limits } from '../config/index.js';
import type { JsonCalls, TimerHandle, Timers } from '../io/index.js';
import type { Endpoint } from './endpoint.js';
import { base64, type EtcdAddress, EtcdGateway, member } from './etcd-gateway.js';

/** Three renewals may fail before the lease ends. */
const renewMs = (limits.announcementSeconds * 1000) / 4;

export class EtcdAnnouncement {
  readonly #gateway: EtcdGateway;
  readonly #prefix: string;
  readonly #endpoint: Endpoint;
  readonly #timers: Timers;
  readonly #renewals: TimerHandle;
  #lease: string | null = null;
  #renewing: Promise<void>;

  constructor(calls: JsonCalls, timers: Timers, etcd: EtcdAddress, endpoint: Endpoint) {
    this.#gateway = new EtcdGateway(calls, etcd.hosts);
    this.#prefix = etcd.prefix;
    this.#endpoint = endpoint;
    this.#timers = timers;
    this.#renewing = this.#tryToRenew();
    this.#renewals = timers.every(renewMs, () => {
      this.#renewing = this.#renewing.then(() => this.#tryToRenew());
    });
  }

  /** Waits for the running attempt, then returns whether etcd lists the node. */
  async isListed(): Promise<boolean> {
    await this.#renewing;
    return this.#lease !== null;
  }

  /** Deletes the key, if etcd can be reached. */
  async end(): Promise<void> {
    this.#renewals.cancel();
    await this.#renewing;
    if (this.#lease === null) return;
    // If this fails, the lease expires.
    await this.#call('/v3/lease/revoke', { ID: this.#lease }).catch(() => undefined);
    this.#lease = null;
  }

  /** The cluster works without etcd: a failure is left to the next renewal. */
  #tryToRenew(): Promise<void> {
    return this.#renew().catch(() => undefined); // `isListed` reports the failure.
  }

  async #renew(): Promise<void> {
    if (this.#lease !== null && (await this.#isAlive(this.#lease))) return;
    this.#lease = null;
    const granted = await this.#call('/v3/lease/grant', { TTL: limits.announcementSeconds });
    const lease = String(member(granted, 'ID'));
    const { address, zone } = this.#endpoint;
    const key = base64(`${this.#prefix}/${address}`);
    await this.#call('/v3/kv/put', { key, value: base64(zone ?? ''), lease });
    this.#lease = lease;
  }

  async #isAlive(lease: string): Promise<boolean> {
    const answer = await this.#call('/v3/lease/keepalive', { ID: lease });
    return Number(member(member(answer, 'result'), 'TTL') ?? 0) > 0;
  }

  async #call(path: string, body: object): Promise<unknown> {
    const controller = new AbortController();
    const timer = this.#timers.after(limits.discoveryTimeoutMs, () => controller.abort());
    try {
      return await this.#gateway.call(path, body, controller.signal);
    } finally {
      timer.cancel();
    }
  }
}
