/** A replica that starts before its first snapshot, with more entries than it keeps in memory. */
// real-time: it elects a leader by the real clock
import { randomBytes } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../../src/index.js';
import { KiB, MiB } from '../../../../src/runtime/base/index.js';
import { temporaryFolder } from '../../../fixtures/temporary-folder.js';
import { until } from '../../../promises/trial.js';

/** More than `recoveredBytesMaxOf` keeps, and too little for a snapshot. */
const loggedBytes = 12 * MiB;
const valueBytes = 256 * KiB;

test('it is healthy at once, since its log is whole, and then takes a snapshot', async () => {
  const folder = temporaryFolder();
  const options = { replicas: 1, valueEncoding: 'buffer' } as const;
  const snapshots = () => {
    const names = readdirSync(join(folder, 'node-1/shards/group-1/snapshots'));
    return names.filter((name) => !name.endsWith('.partial'));
  };
  const writer = await open(folder, options);
  for (let key = 0; key < loggedBytes / valueBytes; key++) {
    await writer.put(`${key}`, randomBytes(valueBytes));
  }
  await writer.close();
  assert.equal(snapshots(), []);

  const db = await open(folder, options);
  try {
    const { verdict, findings } = await db.health();
    assert.equal({ verdict, findings }, { verdict: 'healthy', findings: [] });
    await until('it has a snapshot', () => snapshots().length > 0);
  } finally {
    await db.close();
  }
});

test.run();
