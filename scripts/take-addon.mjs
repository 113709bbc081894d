/**
 * `node scripts/take-addon.mjs <tarball>`: puts the tarball's addon for this platform where the
 * build would. The next `npm ci` then compiles no addon, and `npm test` runs on the one that users
 * get. The tarball must be packed from this commit. This script needs no package.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

const [tarball] = process.argv.slice(2);
if (tarball === undefined) {
  console.error('Usage: node scripts/take-addon.mjs <tarball>');
  process.exit(2);
}
const entry = `package/prebuilds/${process.platform}-${process.arch}/themis.node`;
const addon = join(import.meta.dirname, '..', 'build', 'Release', 'themis.node');

// The tarball goes through standard input, because GNU tar takes the drive in a path for a host.
const input = readFileSync(tarball);
const bytes = execFileSync('tar', ['-xzOf', '-', entry], { input, maxBuffer: 2 ** 28 });
mkdirSync(dirname(addon), { recursive: true });
writeFileSync(addon, bytes);
// The build would replace an addon that does not load, and so hide the defect.
createRequire(import.meta.url)(addon);
console.log(`${addon} is ${entry}`);
