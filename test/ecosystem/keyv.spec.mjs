// Keyv's own test suite.
import keyvTestSuite, { keyvIteratorTests } from '@keyv/test-suite';
import Keyv from 'keyv';
import * as vitest from 'vitest';
import { openMemory } from '../../dist/bundle/index.js';
import { KeyvThemis } from '../../dist/bundle/keyv.js';

const db = await openMemory();
vitest.afterAll(() => db.close());
keyvTestSuite(vitest, Keyv, () => new KeyvThemis(db));
keyvIteratorTests(vitest, Keyv, () => new KeyvThemis(db));
