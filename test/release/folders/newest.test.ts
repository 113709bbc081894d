/** The plain store of the newest release opens whole. */
// real-time: it opens a real folder
import { test } from 'uvu';
import { releases } from './catalog.ts';
import { isPlainOfNewest, testRelease } from './release-tests.ts';

for (const { name } of releases.slice(-1)) testRelease(name, isPlainOfNewest);

test.run();
