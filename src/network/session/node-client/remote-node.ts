/** A remote node. The connection is made on demand. */

import type { ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { FramePort, TimerHandle } from '../../../runtime/io/index.ts';
import type { NodeLink } from '../../../store/contract/index.ts';
import { Caller, type CallerDeps } from '../../frames/index.ts';
import { type Answered, callOf } from '../calls/binding.ts';
import { methods } from '../calls/table.ts';

export interface RemoteNodeDeps extends Pick<CallerDeps, 'clock' | 'timers' | 'keepAlive'> {
  readonly number: number;
  readonly connect: () => FramePort;
  /**
   * Asked every `clientIdleMs` whether a better route exists. If so, the connection is closed as
   * soon as it is idle, so that calls keep their order.
   */
  readonly isDetour?: () => boolean;
  /** Whether the newest connection passes through another node. */
  readonly isRelayed?: () => boolean;
  /** An idle connection stays open, unless it is relayed: a relay keeps the process alive. */
  readonly keepsIdle?: boolean;
  /** Called when the connection becomes idle, or ends for whatever reason. */
  readonly detached?: () => void;
  /** Called when the connection ends without `close`. */
  readonly lost: (error: ThemisError) => void;
}

/** Invariant: one connection at most takes new calls, so calls to the node keep their order. */
export class RemoteNode {
  readonly #deps: RemoteNodeDeps;
  #caller: Caller | null = null;
  /** See Caller. */
  #retired: Caller[] = [];
  #port: FramePort | null = null;
  /** Null without a connection, and while it is kept idle. */
  #idleChecks: TimerHandle | null = null;
  #wasIdle = false;
  #isDetour = false;
  readonly #answered: Answered = async (work) => work(this.caller());

  readonly report = callOf(this.#answered, methods.report);
  readonly events = callOf(this.#answered, methods.events);
  /** The node's time in milliseconds since 1970. */
  readonly wallClock = callOf(this.#answered, methods.wallClock);
  readonly takeSnapshot = callOf(this.#answered, methods.takeSnapshot);
  readonly erase = callOf(this.#answered, methods.erase);
  readonly compareReplicas = callOf(this.#answered, methods.compareReplicas);
  readonly comparisonRequest = callOf(this.#answered, methods.comparisonRequest);
  readonly archiveProgress = callOf(this.#answered, methods.archiveProgress);
  readonly keyOfValue = callOf(this.#answered, methods.keyOfValue);
  readonly countSagas = callOf(this.#answered, methods.countSagas);
  readonly countGivenUp = callOf(this.#answered, methods.countGivenUp);

  constructor(deps: RemoteNodeDeps) {
    this.#deps = deps;
  }

  get number(): number {
    return this.#deps.number;
  }

  /** The connection is `busy` while calls wait for answers. */
  get state(): 'closed' | 'idle' | 'busy' {
    if (this.#caller === null) return 'closed';
    return this.#caller.openCalls > 0 ? 'busy' : 'idle';
  }

  get link(): NodeLink {
    if (this.#caller?.isGreeted !== true) return 'closed';
    return this.#deps.isRelayed?.() === true ? 'relayed' : 'direct';
  }

  /** The current connection; connects if there is none. */
  caller(): Caller {
    this.#wasIdle = false;
    if (this.#isDetour && this.#isIdle) this.#closeCurrent();
    const caller = this.#caller?.ended === null ? this.#caller : this.#connect();
    if (this.#idleChecks === null) {
      this.#port?.setIdle?.(false);
      this.#idleChecks = this.#deps.timers.every(limits.clientIdleMs, () => this.#checkIdle());
    }
    return caller;
  }

  close(): void {
    for (const caller of this.#retired.splice(0)) caller.close();
    this.#closeCurrent();
  }

  #connect(): Caller {
    this.#port = this.#deps.connect();
    const caller = new Caller(this.#port, this.#deps);
    this.#caller = caller;
    caller.onEnd = (error) => {
      if (this.#caller !== caller) return;
      this.#retired = [...this.#retired, caller].filter(({ servesPins }) => servesPins);
      this.#caller = null;
      this.#endChecks();
      this.#deps.lost(error);
    };
    return caller;
  }

  #closeCurrent(): void {
    const caller = this.#caller;
    this.#caller = null;
    this.#endChecks();
    caller?.close();
  }

  #endChecks(): void {
    this.#idleChecks?.cancel();
    this.#idleChecks = null;
    this.#isDetour = false;
    this.#deps.detached?.();
  }

  get #isIdle(): boolean {
    return this.#caller?.openCalls === 0 && this.#caller.pins === 0;
  }

  #checkIdle(): void {
    const isIdle = this.#isIdle;
    this.#isDetour = this.#deps.isDetour?.() ?? false;
    if (isIdle && this.#wasIdle && this.#deps.keepsIdle === true && this.link === 'direct') {
      this.#port?.setIdle?.(true);
      this.#endChecks();
    } else if (isIdle && (this.#wasIdle || this.#isDetour)) this.#closeCurrent();
    this.#wasIdle = isIdle;
  }
}
