/**
 * `npm run docs`: writes docs/reference/API.md from the declarations, and the stored benchmark
 * figures.
 */
import { writeFileSync } from 'node:fs';
import { readResults, writeFiles } from '../../bench/manual/pages.js';
import { apiPage, apiUrl } from './api-page.js';
import { root } from './pages.js';

writeFileSync(apiUrl, apiPage());
writeFiles(root, readResults(root));
