/** Warnings before certificates expire: when they begin, and those about a node's clients. */
import { X509Certificate } from 'node:crypto';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { isExpiring } from '../../../src/network/security/expiry-findings.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { client, dayMs, issueFor, node, nowMs, TestFolder } from './certificates.ts';

const hourMs = dayMs / 24;

function validFor(fromMs: number, untilMs: number, identity = client('web')): X509Certificate {
  const dates = { startMs: nowMs + fromMs, endMs: nowMs + untilMs };
  return new X509Certificate(issueFor(identity, dates).certificate);
}

test('the warning suits the validity', () => {
  const cases: [validMs: number, warningMs: number][] = [
    [hourMs, hourMs / 4],
    [dayMs, 6 * hourMs],
    [30 * dayMs, 7 * dayMs],
    [90 * dayMs, 7 * dayMs],
    [400 * dayMs, 20 * dayMs],
    [3_650 * dayMs, 30 * dayMs],
  ];
  for (const [validMs, warningMs] of cases) {
    const certificate = validFor(0, validMs);
    const fromMs = nowMs + validMs - warningMs;
    const due = [fromMs - 1, fromMs].map((atMs) => isExpiring(certificate, atMs));
    assert.equal(due, [false, true], `${validMs / hourMs} hours`);
  }
});

test('a node warns once of a client, and counts it until it renews or disconnects', async () => {
  const folder = new TestFolder();
  const warnings: string[] = [];
  const opened = await folder.open((sentence) => warnings.push(sentence));
  const connect = (one: X509Certificate, host: string) =>
    opened.admit([one], () => undefined, host).release;
  const old = validFor(0, dayMs);
  const [first, second] = [connect(old, '10.0.0.1'), connect(old, '10.0.0.2')];
  connect(validFor(0, dayMs, node(2)), '10.0.0.3');
  assert.equal([opened.countExpiringClients(), warnings], [0, []]);

  folder.clock.jumpWall(19 * hourMs);
  folder.clock.advance(2 * limits.certificatePollMs);
  assert.equal([opened.countExpiringClients(), opened.findings()], [2, []]);
  const ofWeb = `^Certificate ${old.serialNumber} of .*web.* at 10.0.0.1 expires in 4 hours; issue it again.$`;
  assert.match(warnings.join(), new RegExp(ofWeb));

  connect(validFor(18 * hourMs, 42 * hourMs), '10.0.0.1')();
  connect(old, '10.0.0.1')();
  assert.is(opened.countExpiringClients(), 1);
  first();
  second();
  assert.is(opened.countExpiringClients(), 0);

  connect(old, '10.0.0.1')();
  connect(validFor(0, 20 * hourMs, client('cron')), '10.0.0.4')();
  assert.equal(
    warnings.slice(1).map((one) => /cron/.test(one)),
    [true],
  );
  opened.close();
});

test.run();
