/** Bounds of sagas. */
import { MiB } from '../base/index.ts';

/** Steps of a saga. */
export const sagaStepsMax = 100;
/** Longest id of a saga, and longest name of one or of a step, in characters. */
export const sagaNameMax = 200;
/** Longest record of a saga: its input and the results of its steps, in bytes of JSON. */
export const sagaBytesMax = 1 * MiB;
/** Sagas that one process runs at once; further ones are refused. */
export const sagasAtOnce = 4_096;
/** How long a function of a step may take, in milliseconds, unless the step says otherwise. */
export const sagaCallMs = 30_000;
/** Attempts of a function that must succeed, before the saga is parked. */
export const sagaAttemptsMax = 10;
/** Consecutive calls that a process exit may interrupt, before the function counts as failed. */
export const sagaCallsLostMax = 5;
/** Delay before a failed function is retried; doubles each time. */
export const sagaRetryMs = 100;
/** Upper bound of that delay. */
export const sagaRetryMsMax = 30_000;
/** Interval at which unfinished sagas are polled. */
export const sagaPollMs = 5_000;
/** How long a client may leave a saga untouched before another client takes it over. */
export const sagaAbandonedMs = 20_000;
/** How long `close` waits until the sagas that it interrupts are released. */
export const sagaReleaseMs = 2_000;
/** How long the outcome of a saga is kept under its id, in milliseconds. */
export const sagaOutcomeMs = 7 * 24 * 3_600_000;
