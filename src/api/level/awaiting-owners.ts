/**
 * Finds out who awaits the running code. V8 continues a stack trace along a chain of awaits, so an
 * owner that awaits a promise in a function with a name of its own shows up in the traces of all
 * code that this promise waits for. That costs nothing until a trace is taken, which takes 3 µs.
 *
 * A chain ends at a promise that has several reactions, and at one that is settled by hand.
 */

import type { OutcomeReceiver } from '../../protocols/transaction/index.ts';

type Await = <T, R>(
  outcome: Promise<T> | T,
  owner: { settled(): void },
  receiver: OutcomeReceiver<T, R>,
) => Promise<R>;

export interface OwnFrame<Owner> {
  readonly name: string;
  /** Awaits `outcome` in this frame, and tells first the owner and then the receiver. */
  readonly await: Await;
  owner: Owner | null;
}

const framesTracedMax = 100;

/** Invariant: a frame has one owner for as long as it awaits anything, or is forgotten. */
export class AwaitingOwners<Owner> {
  readonly #byName = new Map<string, OwnFrame<Owner>>();
  /** Naming a function is slow, so frames are used again. */
  readonly #idle: OwnFrame<Owner>[] = [];
  #made = 0;

  take(owner: Owner): OwnFrame<Owner> {
    const frame = this.#idle.pop() ?? this.#make();
    frame.owner = owner;
    return frame;
  }

  release(frame: OwnFrame<Owner>, isAwaiting: boolean): void {
    frame.owner = null;
    if (isAwaiting) this.#byName.delete(frame.name);
    else this.#idle.push(frame);
  }

  /** The nearest owner that awaits the running code. */
  nearest(): Owner | null {
    for (const site of callSites()) {
      const frame = this.#byName.get(site.getFunctionName() ?? '');
      if (frame !== undefined) return frame.owner;
    }
    return null;
  }

  #make(): OwnFrame<Owner> {
    const name = `themisCallback${++this.#made}`;
    const awaitHere: Await = async (outcome, owner, receiver) => {
      let result: Awaited<typeof outcome>;
      try {
        result = await outcome;
      } catch (error) {
        owner.settled();
        return receiver.threw(error);
      }
      owner.settled();
      return receiver.returned(result);
    };
    Object.defineProperty(awaitHere, 'name', { value: name });
    const frame = { name, await: awaitHere, owner: null };
    this.#byName.set(name, frame);
    return frame;
  }
}

/** Empty where `Error` is frozen. */
function callSites(): readonly NodeJS.CallSite[] {
  const { prepareStackTrace, stackTraceLimit } = Error;
  if (!Reflect.set(Error, 'stackTraceLimit', framesTracedMax)) return [];
  const traced: { stack?: unknown } = {};
  try {
    Error.prepareStackTrace = (_, sites) => sites;
    Error.captureStackTrace(traced);
    return Array.isArray(traced.stack) ? traced.stack : [];
  } finally {
    Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  }
}
