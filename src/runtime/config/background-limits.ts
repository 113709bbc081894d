/** Bounds of the scheduler of background work. runtime/background/job-table.ts has its policy. */
import { KiB, MiB } from '../base/index.ts';

/** The work between two rests that a job aims at. */
export const backgroundStepMs = 1;
/** Bytes of entries that one step of the audit of the order of keys reads. */
export const orderStepBytes = 512 * KiB;
/** A page of a split ends after this many keys or bytes. Each page costs several round trips. */
export const splitPageKeys = 8_000;
export const splitPageBytes = 4 * MiB;
/** The same at a leader that serves calls, which wait behind a page. */
export const busySplitPageKeys = 1_000;
export const busySplitPageBytes = 256 * KiB;
/** Bytes of one command of a split: half of the smallest segment. */
export const splitBatchBytes = 32 * KiB;
/** Longest rest before a page that another process awaits: well within the limit of its call. */
export const backgroundPageMs = 500;
/** A step is charged this much at most: a longer one waits for a disk or a peer that hangs. */
export const backgroundStepMsMax = 250;
/** A job may save up this much work, because timers are too coarse for shorter rests. */
export const backgroundCreditMs = 1;
/** The work that a job may make up for after a rest that the event loop has ended late. */
export const backgroundLateCreditMs = 20;
/** Interval at which resting jobs follow a change of the load. */
export const backgroundPollMs = 20;
/** A task in a thread rests at most this many times its work, because it occupies the thread. */
export const threadRestFactorMax = 7;
/** The load is judged by the current window of this length and the previous one. */
export const loadWindowMs = 250;
/** A store is busy from this many calls in those windows, or from this sum of their durations. */
export const busyCallsMin = 10;
export const busyCallsMsMin = 100;
/** A load is steady after this many windows that ended busy; a probe's calls fill two. */
export const steadyWindowsMin = 4;
/** Their longest gap: an overloaded node ends its calls in bursts. Probes have longer gaps. */
export const steadyGapMsMax = 3_000;
/** A thread of a pool exits this long after its last task, and after the end of a steady load. */
export const threadIdleMs = 10_000;
/** A background task stops waiting for a busy thread when none has begun for this long. */
export const backgroundTaskWaitMs = 1_000;
/** A thread that has read devices for this long does not count against the size of its pool. */
export const blockedTaskMs = 250;
/** Most such threads beyond the size of a pool. */
export const blockedThreadsMax = 32;
/** Threads of each pool that a node starts under a steady load: by default, all that it can have. */
export const warmThreadsMax = 3;
/** Bounds of the pause before each of these starts. All must end within half a minute. */
export const warmPauseMsMin = 500;
export const warmPauseMsMax = 4_000;
/** Calls are slow while over `delayedCallsPercent` of them take longer than `delayedCallMs`. */
export const delayedCallMs = 10;
export const delayedCallsPercent = 1;
