/** Runs a test file under Wine: `under-wine.ts promises/plain.test.ts [arguments]`. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { testRoot } from '../runner/discover.ts';
import { buildWindowsAddon, wine } from './wine.ts';

const [file = '', ...words] = process.argv.slice(2);
const preload = fileURLToPath(new URL('./strict-renames.ts', import.meta.url));
buildWindowsAddon();
const { status } = spawnSync(process.execPath, [wine, join(testRoot, file), ...words], {
  stdio: 'inherit',
  env: { ...process.env, NODE_OPTIONS: `--require "${preload}"` },
});
process.exitCode = status ?? 1;
