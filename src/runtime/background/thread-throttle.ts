/**
 * Applies a job's share to a task in another thread that cannot be cut into short tasks. The
 * scheduler keeps the share current in shared memory, and the thread rests between its pieces.
 */
import { limits } from '../config/index.ts';
import { nodeClock } from '../io/index.ts';

/** Plain data, sent between threads. Null where tasks run on the event loop, and must not rest. */
export type ThreadThrottle = Int32Array | null;

/** The share in thousandths, and the microseconds of work that are not yet charged. */
const words = { share: 0, worked: 1, count: 2 } as const;
const wholeShare = 1000;
const shareMin = 1 / (1 + limits.threadRestFactorMax);

export function createThrottle(): Int32Array {
  return new Int32Array(new SharedArrayBuffer(words.count * Int32Array.BYTES_PER_ELEMENT));
}

export function setThrottle(throttle: Int32Array, share: number): void {
  const bounded = Math.round(wholeShare * Math.min(1, Math.max(shareMin, share)));
  const former = Atomics.exchange(throttle, words.share, bounded);
  if (bounded > former) Atomics.notify(throttle, words.share);
}

export function takeWorkedMs(throttle: Int32Array): number {
  return Atomics.exchange(throttle, words.worked, 0) / 1000;
}

/** Runs in the thread. Call the result after each piece: it rests once a step's time is used. */
export function restsOf(throttle: ThreadThrottle | undefined): () => void {
  if (!throttle) return () => undefined;
  const clock = nodeClock();
  let beganMs = clock.monotonicMs();
  return () => {
    const workedMs = Math.min(clock.monotonicMs() - beganMs, limits.backgroundStepMsMax);
    if (workedMs < limits.backgroundStepMs) return;
    Atomics.add(throttle, words.worked, Math.round(1000 * workedMs));
    const share = Atomics.load(throttle, words.share);
    if (share < wholeShare) {
      Atomics.wait(throttle, words.share, share, workedMs * (wholeShare / share - 1));
    }
    beganMs = clock.monotonicMs();
  };
}
