/**
 * `npm run docs`: writes docs/reference/API.md from the declarations, docs/internals/LIMITS.md from
 * the constants, and the stored benchmark figures.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readResults, writeFiles } from '../../bench/manual/pages.ts';
import { apiPage, apiUrl } from './api-page.ts';
import { limitsPage, limitsPath } from './limits-page.ts';
import { root } from './pages.ts';

writeFileSync(apiUrl, apiPage());
writeFileSync(join(root, limitsPath), limitsPage());
writeFiles(root, readResults(root));
