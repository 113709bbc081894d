/**
 * The owner of a shared folder. It runs in its own thread (owner-thread.ts), and never waits for
 * the event loop of its program.
 */
import type { MessagePort } from 'node:worker_threads';
import type { SharedOwner, Sharing } from '../../network/session/index.ts';
import { Deferred, harmless } from '../../runtime/base/index.ts';
import { limits, type ValidatedOptions } from '../../runtime/config/index.ts';
import { nodeClock, nodeTimers, pause, within } from '../../runtime/io/index.ts';
import { answerRequests, createThreadPort } from '../../runtime/pool/index.ts';
import type { PublicStore } from '../../store/contract/index.ts';
import { openAnyStore } from './open-any-store.ts';
import { serveFolder } from './served-folder.ts';

const clock = nodeClock();
const timers = nodeTimers();

export interface OwnerJob {
  readonly options: ValidatedOptions;
  readonly sharing: Sharing;
  /** Hands over after this many busy reports of one other handle, without one of its own handle. */
  readonly reportsMax: number;
}

export type OwnerRequest = OwnerJob | 'scrape' | 'drain' | 'close';

/** Reports the store's events if `argument` is true, and `left` after a handover. */
export function runOwnerThread({ argument, port }: { argument: boolean; port: MessagePort }) {
  const { report } = createThreadPort(port);
  let owner: FolderOwner | null = null;
  answerRequests(port, async (taken) => {
    const request = taken as OwnerRequest;
    if (request === 'scrape') return owner?.scrape();
    if (request === 'drain') return owner?.drain(limits.sharedLeaveMs);
    if (request === 'close') return owner?.close();
    const store = await openAnyStore({
      ...request.options,
      onEvent: argument ? report : undefined,
    });
    owner = new FolderOwner(store, request, () => report('left'));
  });
  return { kind: 'ok', value: null };
}

/** Invariant: a caller's pin ends with its connection only after the deadline of the drain. */
class FolderOwner implements SharedOwner {
  readonly sharing: Sharing;
  readonly attached = new Set<object>();
  gate: Promise<void> | null = null;
  readonly #store: PublicStore;
  readonly #job: OwnerJob;
  readonly #left: () => void;
  readonly #disconnect: () => void;
  /** By connection, the busy reports since the last report of the owner's own handle. */
  #reports = new WeakMap<object, number>();
  #erasures = 0;
  #deadlineMs = Number.POSITIVE_INFINITY;
  #drained: Promise<void> | null = null;
  #closed: Promise<void> | null = null;

  constructor(store: PublicStore, job: OwnerJob, left: () => void) {
    this.sharing = job.sharing;
    this.#store = store;
    this.#job = job;
    this.#left = left;
    this.#disconnect = serveFolder(job.options.location, store, this);
  }

  yieldsToWriter(): boolean {
    const { readOnly } = this.#job.options;
    // The writer waits for `folderWaitMs`, and needs the rest to open the store.
    if (readOnly) this.#handOver(limits.folderWaitMs / 2);
    return readOnly;
  }

  noteBusy(connection: object, isOwn: boolean): void {
    if (this.attached.size > 0) return;
    const reports = (this.#reports.get(connection) ?? 0) + 1;
    if (isOwn) this.#reports = new WeakMap();
    else this.#reports.set(connection, reports);
    if (!isOwn && reports === this.#job.reportsMax) this.#handOver(Number.POSITIVE_INFINITY);
  }

  /** A handle looks for its receipts from the last version that it has asked for. */
  stayFor(erasure: Promise<void>): void {
    const leave = () => timers.after(limits.sharedAfterErasureMs, () => this.#erasures--);
    this.#erasures++;
    erasure.then(leave, leave);
  }

  async scrape() {
    const families = [...((await this.#store.scrape?.())?.values() ?? [])].map((read) => read());
    return families.map((family) => ({ ...family, values: [...family.values] }));
  }

  /** Ends the connections as soon as that fails no call, and after `waitMs` at the latest. */
  drain(waitMs: number): Promise<void> {
    this.#deadlineMs = Math.min(this.#deadlineMs, clock.monotonicMs() + waitMs);
    this.#drained ??= this.#drain();
    return this.#drained;
  }

  /** Follows a call of `drain`. */
  close(): Promise<void> {
    this.#closed ??= Promise.resolve(this.#drained).then(() => this.#store.close());
    return this.#closed;
  }

  #handOver(waitMs: number): void {
    void this.drain(waitMs);
    this.close().finally(this.#left).catch(harmless('the request to close gets the error'));
  }

  /**
   * Overlapping scans would never all end, so a gate withholds new pins, which their callers take
   * again at the next owner. It opens for long scans, which may need new pins themselves.
   */
  async #drain(): Promise<void> {
    await within(timers, limits.closeStalledMs, this.#store.order.whenSent());
    for (
      let gateMs = limits.sharedGateMs;
      ;
      gateMs = Math.min(2 * gateMs, limits.sharedGateMsMax)
    ) {
      const [gate, sinceMs] = [new Deferred(), clock.monotonicMs()];
      this.gate = gate.promise;
      if (await this.#pinsEnd(sinceMs, sinceMs + gateMs)) return this.#disconnect();
      this.gate = null;
      gate.resolve();
      await this.#pinsEnd(sinceMs, Number.POSITIVE_INFINITY);
    }
  }

  /** Waits for erasures and the pins from before `sinceMs`, or the deadline. False at `untilMs`. */
  async #pinsEnd(sinceMs: number, untilMs: number): Promise<boolean> {
    do {
      await pause(timers, limits.sharedPollMs);
      const isOver = clock.monotonicMs() >= this.#deadlineMs;
      const isNeeded = this.#erasures > 0 || this.#store.pins.hasCallerBefore(sinceMs);
      if (isOver || !isNeeded) return true;
    } while (clock.monotonicMs() < untilMs);
    return false;
  }
}
