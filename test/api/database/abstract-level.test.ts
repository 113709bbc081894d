/** abstract-level's compliance suite on real folders, on the database and on a sublevel. */
// own process: the suite is written for tape

import { Themis } from '../../../src/index.js';
import { openStore } from '../../../src/store/core/plain/open-store.js';
import { runLevelSuite } from './level-suite.js';

// Small segments make opening cheap; not as an option, because hooks are shown all options.
runLevelSuite(
  (folder, options) =>
    new Themis(folder, options, (validated) => openStore({ ...validated, segmentBytes: 1 << 20 })),
);
