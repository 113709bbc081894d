/** Bounds of the large values of clusters; part of `limits`. */
import { MiB } from '../base/index.ts';

/** Longest value that a cluster stores in its log; longer ones go to the nodes as fragments. */
export const clusterInlineBytesMax = 1 * MiB;
/** Memory of a node for the fragments that its device reads and writes. */
export const fragmentsArrivingBytes = 32 * MiB;
/** A node that has been silent for this long is not asked for fragments. */
export const fragmentNodeSilentMs = 2_000;
/** How long a read waits for a node's list of fragments before it uses other nodes. */
export const findFragmentsMs = 1_000;
/** How long a read waits for a fragment before it also asks other nodes. */
export const fragmentHedgeMs = 250;
/** A node lags if a fragment takes this much longer than twice the median of the nodes. */
export const fragmentLagMs = 100;
/** Unanswered fragments from which writes avoid a node that lags. */
export const fragmentBacklogBytesMax = 8 * MiB;
/** Stripes of a value that nodes verify in one call of a scrub. */
export const verifiedStripesMax = 16;
/** Timeout of that call. */
export const verifyFragmentsMs = 60_000;
/** Interval at which nodes poll for maintenance work on large values. */
export const valuePollMs = 1_000;
/** How long `health` waits for a new leader's first survey, which may begin at its first poll. */
export const firstSurveyWaitMs = 3_000;
/** Shards whose large values a requested repair handles concurrently. */
export const shardsRepairedAtOnce = 4;
/** Fragments move from a node that is fuller than another by more than this. */
export const balanceMarginPercent = 10;
/** No such move fills a node beyond this part of its capacity: its log and states need room. */
export const balancedFullPercentMax = 80;
/** How long the fragments of a value are kept while no write references them. */
export const unnamedValueMs = 600_000;
