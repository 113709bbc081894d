/** `npm run docs`: writes docs/API.md from the compiled declarations. */
import { writeFileSync } from 'node:fs';
import { apiPage, apiUrl } from './api-page.js';

writeFileSync(apiUrl, apiPage());
