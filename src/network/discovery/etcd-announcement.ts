/**
 * Lists a node in etcd while it runs: a key with a lease, which the node renews. If the node exits
 * without revoking the lease, etcd deletes the key half a minute later.
 */
import { harmless, messageOf } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { TimerHandle, Timers } from '../../runtime/io/index.ts';
import type { Endpoint } from './endpoint.ts';
import type { EtcdAddress } from './etcd-address.ts';
import { base64, type EtcdDeps, EtcdGateway, member } from './etcd-gateway.ts';

/** Two renewals in a row may fail before the lease ends. */
const renewMs = (limits.announcementSeconds * 1000) / 4;

export class EtcdAnnouncement {
  /** Why the last renewal failed; null if it did not. */
  failure: string | null = null;
  readonly #gateway: EtcdGateway;
  readonly #prefix: string;
  readonly #endpoint: Endpoint;
  readonly #timers: Timers;
  readonly #renewals: TimerHandle;
  #lease: string | null = null;
  #renewing: Promise<void>;

  constructor(deps: EtcdDeps, etcd: EtcdAddress, endpoint: Endpoint) {
    const { timers } = deps;
    this.#gateway = new EtcdGateway(deps, etcd);
    this.#prefix = etcd.prefix;
    this.#endpoint = endpoint;
    this.#timers = timers;
    this.#renewing = this.#tryToRenew();
    this.#renewals = timers.every(renewMs, () => {
      this.#renewing = this.#renewing.then(() => this.#tryToRenew());
    });
  }

  /** Deletes the key, if etcd can be reached. */
  async end(): Promise<void> {
    this.#renewals.cancel();
    await this.#renewing;
    if (this.#lease === null) return;
    await this.#call('/v3/lease/revoke', { ID: this.#lease }).catch(harmless('the lease expires'));
    this.#lease = null;
  }

  /** The cluster works without etcd: a failure is left to the next renewal. */
  async #tryToRenew(): Promise<void> {
    this.failure = await this.#renew().then(() => null, messageOf);
  }

  async #renew(): Promise<void> {
    const { address, zone } = this.#endpoint;
    const key = base64(`${this.#prefix}/${address}`);
    if (this.#lease === null || !(await this.#isAlive(this.#lease))) {
      const granted = await this.#call('/v3/lease/grant', { TTL: limits.announcementSeconds });
      this.#lease = String(member(granted, 'ID'));
    } else if (await this.#isListed(key)) return;
    await this.#call('/v3/kv/put', { key, value: base64(zone ?? ''), lease: this.#lease });
  }

  /**
   * Checks for the key, which can be deleted while its lease lives. A put at each renewal would
   * instead wake all watching clients.
   */
  async #isListed(key: string): Promise<boolean> {
    const entries = member(await this.#call('/v3/kv/range', { key }), 'kvs');
    return Array.isArray(entries) && member(entries[0], 'lease') === this.#lease;
  }

  async #isAlive(lease: string): Promise<boolean> {
    const answer = await this.#call('/v3/lease/keepalive', { ID: lease });
    return Number(member(member(answer, 'result'), 'TTL') ?? 0) > 0;
  }

  async #call(path: string, body: object): Promise<unknown> {
    const controller = new AbortController();
    const timer = this.#timers.after(limits.announceCallMs, () => controller.abort());
    try {
      return await this.#gateway.call(path, body, controller.signal);
    } finally {
      timer.cancel();
    }
  }
}
