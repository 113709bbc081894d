/** The logs that the suite `wal` measures; its ratios refer to the first. */
import type { LogContestant } from './contestant.js';
import { themisLog } from './themis-log.js';

export const logContestants: readonly LogContestant[] = [themisLog];
