/** The plain store of the newest release opens whole. */
// real-time: it opens a real folder
import { test } from 'uvu';
import { releases } from './catalog.js';
import { isPlainOfNewest, testRelease } from './release-tests.js';

for (const { name } of releases.slice(-1)) testRelease(name, isPlainOfNewest);

test.run();
