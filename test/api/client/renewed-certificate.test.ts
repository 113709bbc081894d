/** Clients of `connect` whose certificate a node revokes while they work. */
// real-time: TLS on sockets, with certificates that are read again from real files
import { X509Certificate } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, startNode } from '../../../src/index.ts';
import { codeOf, messageOf } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { keepProcessAlive, nodeTimers, pause } from '../../../src/runtime/io/index.ts';
import type { Issued } from '../../../src/tools/cli/cert/issue-certificate.ts';
import { eventually } from '../../deploy/eventually.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import {
  authority,
  client,
  dayMs,
  issueFor,
  node,
  nowMs,
} from '../../network/security/certificates.ts';
import { until } from '../../promises/trial.ts';

const root = temporaryFolder();

function folderWith(name: string, { certificate, key }: Issued): string {
  const folder = join(root, name);
  mkdirSync(folder, { recursive: true });
  const files = { 'ca.crt': authority.certificate, 'tls.crt': certificate, 'tls.key': key };
  for (const [file, text] of Object.entries(files)) writeFileSync(join(folder, file), text);
  return folder;
}

/** The number of certificates of a holder that expire soon. */
async function expiringAt(source: { metrics(): Promise<string> }, holder: 'self' | 'client') {
  const series = new RegExp(`^themis_certificates_expiring\\{holder="${holder}"\\} (\\d)`, 'm');
  return series.exec(await source.metrics())?.[1];
}

test('a renewed client loses no call and no change; another gets the reason', async () => {
  const release = keepProcessAlive();
  const web = client('web', 'read', 'write');
  // It expires soon, so that a metric shows when the client has read its successor.
  const old = issueFor(web, { startMs: nowMs - 29 * dayMs, endMs: nowMs + dayMs });
  const certificates = folderWith('node', issueFor(node(1)));
  const engine = { computeThreads: 1, segmentBytes: 32 * 2 ** 20 };
  const options = { listen: '127.0.0.1:0', certificates, shards: 1, engine };
  const running = await startNode({ directory: join(root, 'data'), ...options });
  await running.whenReady();
  const renewed = await connect(running.address, { certificates: folderWith('renewed', old) });
  const stale = await connect(running.address, { certificates: folderWith('stale', old) });
  try {
    const watch = renewed.watch({ gte: 'n', lte: 'n' });
    const seen: string[] = [];
    const watching = (async () => {
      for await (const { changes } of watch) {
        for (const change of changes) if (change.type === 'put') seen.push(String(change.value));
      }
    })();
    assert.is(await expiringAt(renewed, 'self'), '1');
    folderWith('renewed', issueFor(web));
    await until('the client is renewed', async () => (await expiringAt(renewed, 'self')) === '0');
    writeFileSync(join(certificates, 'revoked'), new X509Certificate(old.certificate).serialNumber);
    const written: string[] = [];
    const write = async (): Promise<void> => {
      const value = String(written.length);
      await Promise.all([renewed.put('n', value), renewed.get('other')]);
      written.push(value);
    };
    let refusal: unknown = null;
    while (refusal === null) {
      const read = stale.get('n').then(
        () => null,
        (error: unknown) => error,
      );
      [refusal] = await Promise.all([read, write()]);
    }
    assert.is(codeOf(refusal), 'THEMIS_UNAUTHENTICATED');
    assert.match(messageOf(refusal), /is revoked/);
    assert.is(await stale.health().catch(codeOf), 'THEMIS_UNAUTHENTICATED');
    await write();
    while (seen.length < written.length) await Promise.race([watching, pause(nodeTimers(), 10)]);
    assert.equal(seen, written);
    await watch.close();
  } finally {
    await Promise.all([renewed.close(), stale.close()]);
    await running.stop();
    release();
  }
});

test('client and node warn of its certificate until it is renewed, and stay healthy', async () => {
  const release = keepProcessAlive();
  const web = client('web', 'read', 'write');
  const certificates = folderWith('warning-node', issueFor(node(1)));
  const engine = { computeThreads: 1, segmentBytes: 32 * 2 ** 20 };
  const options = { listen: '127.0.0.1:0', certificates, shards: 1, engine };
  const running = await startNode({ directory: join(root, 'warning-data'), ...options });
  await running.whenReady();
  const aged = issueFor(web, { startMs: nowMs - 29 * dayMs, endMs: nowMs + dayMs });
  const db = await connect(running.address, { certificates: folderWith('aged', aged) });
  const expiring = () => Promise.all([expiringAt(db, 'self'), expiringAt(running, 'client')]);
  try {
    await db.put('a', '1');
    const { findings, caveats } = await db.health();
    assert.match(caveats.join(), /This client: .*tls\.crt expires in 2\d hours/);
    assert.not.match(findings.join(), /expires/);
    assert.equal(await expiring(), ['1', '1']);
    const events = (await db.events()).filter(
      ({ event }) => event === 'client certificate expires',
    );
    assert.match(
      events.map(({ message }) => message).join(),
      /^[^,]*web.* at 127\.0\.0\.1 expires/,
    );
    folderWith('aged', issueFor(web));
    // Sooner than the client's next question for the list of nodes, which also connects anew.
    const limitMs = limits.clientDescribeEveryMs / 2;
    await eventually(async () => assert.equal(await expiring(), ['0', '0']), limitMs);
  } finally {
    await db.close();
    await running.stop();
    release();
  }
});

test.run();
