/** A handle's end of the thread that owns a shared folder (shared-owner.ts). */
import { uniqueId } from '../../protocols/leases/index.ts';
import { harmless, type ThemisEvent } from '../../runtime/base/index.ts';
import { limits, type ValidatedOptions } from '../../runtime/config/index.ts';
import { EventLog } from '../../runtime/events/index.ts';
import { nodeClock, nodeTimers, removeSocketAtExit, within } from '../../runtime/io/index.ts';
import { ResidentThread, workerUrls } from '../../runtime/pool/index.ts';
import type { Collected } from '../../runtime/telemetry/index.ts';
import { keepLevelDbLoaded, register } from '../../store/core/index.ts';
import type { OwnerJob, OwnerRequest } from './shared-owner.ts';

/** Invariant: the state only advances, so a thread owns the folder once at most. */
export class OwnerThread {
  readonly id = uniqueId();
  state: 'waiting' | 'owning' | 'closing' = 'waiting';
  readonly #thread = new ResidentThread({ name: 'owner', url: workerUrls.owner });
  readonly #started: Promise<null>;
  readonly #detach: (() => void)[] = [];
  #closed: Promise<void> | null = null;

  constructor({ kernel, onEvent }: ValidatedOptions) {
    keepLevelDbLoaded(kernel);
    const events = new EventLog(nodeClock());
    if (onEvent !== undefined) events.subscribe(onEvent);
    const end = () => void this.close().catch(harmless('the next owner recovers the store'));
    this.#thread.reported = (one) => (one === 'left' ? end() : events.add(one as ThemisEvent));
    this.#thread.onExit = end;
    this.#started = this.#thread.start(onEvent !== undefined);
  }

  /** Throws the errors of `open`; LEVEL_LOCKED may be retried. */
  async open(job: OwnerJob): Promise<void> {
    const { registry, onEvent, keyEncoding, valueEncoding, ...options } = job.options;
    await this.#started;
    await this.#request({ ...job, options });
    this.state = 'owning';
    this.#detach.push(removeSocketAtExit(options.location));
    if (registry === undefined) return;
    const scrape = async () => {
      const all = await this.#request<Collected[]>('scrape').catch(harmless('the owner has left'));
      return new Map(all?.map((family) => [family.name, () => family]));
    };
    this.#detach.push(await register(registry, options.location, scrape));
  }

  /** After `closeStalledMs` it resolves, while the thread serves other handles' scans to the end. */
  close(): Promise<void> {
    this.state = 'closing';
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    for (const detach of this.#detach) detach();
    const drained = this.#request('drain').then(() => true);
    const closed = this.#request('close').finally(() => this.#thread.close());
    closed.catch(harmless('it is awaited below, or the next owner recovers the store'));
    if (await within(nodeTimers(), limits.closeStalledMs, drained)) await closed;
  }

  #request<T>(request: OwnerRequest): Promise<T> {
    return this.#thread.request(typeof request === 'string' ? request : 'open', request);
  }
}
