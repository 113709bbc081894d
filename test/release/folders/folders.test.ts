/** Each store, backup and archive that a release wrote opens whole; newest.test.ts has one more. */
// real-time: it opens real folders, and starts nodes as processes
import { test } from 'uvu';
import { releases } from './catalog.ts';
import { isPlainOfNewest, testRelease } from './release-tests.ts';

for (const { name } of releases) testRelease(name, (title) => !isPlainOfNewest(title));

test.run();
