/** The bounds of the admin API, over a node that does what the test says. */
import { IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { AdminApi, type AdminCaller } from '../../../src/api/server/admin-api/admin-api.ts';
import type { AuditEntry } from '../../../src/network/security/index.ts';
import { ThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { EventLog } from '../../../src/runtime/events/index.ts';
import { nodeTimers } from '../../../src/runtime/io/index.ts';

function apiFor(caller: AdminCaller) {
  const clock = { nowMs: 0, wallMs: () => 0, monotonicMs: () => clock.nowMs };
  const audited: AuditEntry[] = [];
  const failRepair: ((error: Error) => void)[] = [];
  const unused = (): never => {
    throw new Error('only repairs are asked for');
  };
  const api = new AdminApi({
    node: {
      ...{ clock, recorder: new EventLog(clock), health: unused, repairCounts: unused },
      ...{ transactions: unused, sagas: unused, events: unused, shards: unused },
      identity: () => ({ clusterId: 'a', node: 1 }),
      repair: () => new Promise((_, reject) => failRepair.push(reject)),
    },
    timers: nodeTimers(),
    callerOf: () => caller,
    isOwnName: () => false,
    audit: (entry) => audited.push(entry),
  });
  const ask = async (method: string, url: string) => {
    const request = new IncomingMessage(new Socket());
    Object.assign(request, { method, url, complete: true, headers: { host: '[::1]:9101' } });
    request.push(null);
    const { status, body } = await api.answer(request);
    return { ...JSON.parse(body), http: status };
  };
  return { ask, clock, audited, failRepair };
}

test('running jobs are limited, and a job that fails says why and makes room', async () => {
  const { ask, failRepair } = apiFor({ name: 'ops', authorize: () => undefined });
  const { job_id: first } = await ask('POST', '/admin/repair');
  for (let count = 1; count < limits.repairJobsMax; count++) await ask('POST', '/admin/repair');
  const { http, error } = await ask('POST', '/admin/repair/scan');
  assert.equal([http, error.code], [429, 'THEMIS_OVERLOADED']);
  failRepair[0]?.(new ThemisError('THEMIS_UNAVAILABLE', 'No leader.'));
  const job = await ask('GET', `/admin/repair/${first}`);
  assert.equal([job.status, job.success, job.error_message], ['failed', false, 'No leader.']);
  assert.is((await ask('POST', '/admin/repair')).http, 202);
});

test('callers without an identity cannot flood the audit log', async () => {
  const authorize = (): never => {
    throw new ThemisError('THEMIS_UNAUTHENTICATED', 'No certificate.');
  };
  const { ask, clock, audited } = apiFor({ name: null, authorize });
  for (let count = 0; count < 100; count++) await ask('POST', '/admin/repair');
  assert.is(audited.length, limits.adminStrangersAuditedMax);
  clock.nowMs = 60_000;
  assert.is((await ask('GET', '/admin/sagas')).http, 401);
  assert.is(audited.at(-1)?.what, 'GET /admin/sagas');
});

test.run();
