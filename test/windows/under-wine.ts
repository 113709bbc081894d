/** Runs a compiled test file under Wine: `under-wine.js promises/plain.test.js [arguments]`. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { testRoot } from '../runner/discover.js';
import { buildWindowsAddon, wine } from './wine.js';

const [file = '', ...words] = process.argv.slice(2);
buildWindowsAddon();
const { status } = spawnSync(process.execPath, [wine, join(testRoot, file), ...words], {
  stdio: 'inherit',
  env: { ...process.env, NODE_OPTIONS: `--require "${import.meta.dirname}/strict-renames.js"` },
});
process.exitCode = status ?? 1;
