/** Bounds of failover: slow disks, fences, and powering nodes off. */
import { KiB } from '../base/index.ts';

/** A write of the log is slow from this duration on, in milliseconds. */
export const slowWriteMs = 100;
/** A disk is slow after this many slow calls in a row. Log writes must take `slowWritesMs` in all. */
export const slowWrites = 5;
export const slowWritesMs = 2_000;
/** A slow disk recovers this long after a fast call, if no slow call follows: leaders do not flap. */
export const slowDiskMs = 10_000;
/** Without any call of the kind that was slow, a disk counts as slow for this long. */
export const untestedDiskMs = 10 * 60_000;
/** A slow log hangs only after the time of this many of its writes: a new segment takes several. */
export const stallWrites = 16;
/** The bound of that time. */
export const slowLogStallMsMax = 20_000;
/** The unit in which the calls to a disk, other than the log's writes, are timed. */
export const diskTickMs = 250;
/** A call to a disk is slow beyond this duration. It includes the wait for a thread. */
export const slowCallMs = 500;
/** A call to a disk hangs from this duration on. */
export const hungCallMs = 5_000;
/** How long a fence waits for the answers of other nodes, before and after it is stored. */
export const fenceAnswersMs = 1_000;
/** Timeout of a call that fences a node; it may include a transfer of leadership. */
export const fenceCallMs = 5_000;
/** Defaults of the options `fenceAfterSeconds` and `fenceTimeoutSeconds`. */
export const fenceAfterSeconds = 30;
export const fenceTimeoutSeconds = 60;
/** Least value of `fenceAfterSeconds` and `lostAfterSeconds`: three rounds of gossip. */
export const silenceSecondsMin = 3;
/** Greatest value of these, a year, and of `fenceTimeoutSeconds`. */
export const silenceSecondsMax = 365 * 86_400;
export const fenceTimeoutSecondsMax = 3_600;
/** A leader that has not observed the nodes for this long starts counting their silence again. */
export const observationGapMs = 3_000;
/** Attempts to power off one node within `powerOffWindowMs`. */
export const powerOffsMax = 3;
export const powerOffWindowMs = 60 * 60_000;
/** Time between attempts to power off different nodes. */
export const powerOffGapMs = 10 * 60_000;
/** Longest file of options for a fence agent. */
export const fenceOptionsBytesMax = 64 * KiB;
/** Characters kept from the end of a program's output. */
export const programOutputMax = 300;
/** How long the rest of that output is awaited after the program's exit. */
export const programOutputMs = 100;
