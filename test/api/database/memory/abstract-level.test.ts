/** abstract-level's compliance suite on a database in memory. */
// own process: the suite is written for tape
import { MemoryThemis } from '../../../../src/api/database/open-memory.ts';
import { runLevelSuite } from '../level-suite.ts';

runLevelSuite((_, options) => new MemoryThemis(options));
