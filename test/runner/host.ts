/**
 * Runs test files one after the other in this process. Each prints its own summary, after its name.
 *
 *   node test/runner/host.ts <file> ...
 */
import { relative } from 'node:path';
import { pathToFileURL } from 'node:url';
import { fileEnding, fileHeading } from './counts.ts';

// With these globals, `test.run()` only queues its tests, as under uvu's own command.
const queue: unknown[] = [];
Object.assign(globalThis, { UVU_DEFER: true, UVU_QUEUE: queue });
const { exec } = await import('uvu');

let hasFailed = false;
// Test files read their own arguments.
for (const path of process.argv.splice(2)) {
  console.log(`${fileHeading}${relative('.', path)}`);
  const beganMs = performance.now();
  queue.splice(0, queue.length, [null]);
  await import(pathToFileURL(path).href);
  await exec();
  console.log(`${fileEnding}${Math.ceil(performance.now() - beganMs)} ms`);
  hasFailed ||= process.exitCode !== 0;
}
process.exitCode = hasFailed ? 1 : 0;
