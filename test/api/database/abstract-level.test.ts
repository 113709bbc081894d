/** abstract-level's compliance suite on real folders, on the database and on a sublevel. */
// own process: the suite is written for tape

import { Themis } from '../../../src/index.ts';
import { openStore } from '../../../src/store/core/plain/open-store.ts';
import { runLevelSuite } from './level-suite.ts';

// Small segments make opening cheap; not as an option, because hooks are shown all options.
runLevelSuite(
  (folder, options) =>
    new Themis(folder, options, (validated) => openStore({ ...validated, segmentBytes: 1 << 20 })),
);
