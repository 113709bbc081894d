/** The chart's rollout replaces a pod only while that cannot cost the quorum. */
import { pathToFileURL } from 'node:url';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { pathOf } from './files.ts';

const { nextStep, stateOf } = await import(
  pathToFileURL(pathOf('deploy/helm/rollout/next-step.mjs')).href
);

/** `pods`: the state of each pod, with `*` if it is outdated. */
async function stepOf(pods: string, objection: string | null = null): Promise<string> {
  const parsed = pods.split(' ').map((word, at) => {
    return { name: `db-${at}`, isOutdated: word.endsWith('*'), state: word.replace('*', '') };
  });
  const { kind, pod, why } = await nextStep(parsed, async () => objection);
  return `${kind} ${pod?.name ?? why ?? ''}`.trim();
}

test('the next step follows from the pods, and from the node that would stop', async () => {
  const cases: [pods: string, step: string, objection?: string][] = [
    ['ready ready ready', 'done'],
    ['ready* ready* ready*', 'evict db-2'],
    ['ready* ready* ready', 'evict db-1'],
    ['ready* ready* ready', 'wait db-1 may not stop: behind', 'behind'],
    ['ready ready serving', 'wait not ready: db-2'],
    ['stopped ready* ready*', 'wait not ready: db-0'],
    ['stopped* ready* ready*', 'delete db-0'],
    ['serving stopped* stopped*', 'delete db-2', 'no majority'],
    ['ready running* ready*', 'evict db-1', 'it does not serve'],
    ['ready serving* ready*', 'wait db-1 may not stop: repair', 'repair'],
    ['ready* ready* absent*', 'wait not ready: db-2'],
    ['running* running* ready*', 'wait not ready: db-0, db-1'],
  ];
  for (const [pods, step, objection] of cases) assert.is(await stepOf(pods, objection), step, pods);
});

test('in no state is a running pod replaced while another one is not ready', async () => {
  const words = ['absent', 'stopped', 'running', 'serving', 'ready'].flatMap((one) => [
    one,
    `${one}*`,
  ]);
  const all = words.flatMap((a) => words.flatMap((b) => words.map((c) => [a, b, c])));
  for (const pods of all) {
    const [, at] = /^(?:evict|delete) db-(\d)/.exec(await stepOf(pods.join(' '))) ?? [];
    if (at === undefined) continue;
    const [replaced, others] = [pods[Number(at)], pods.toSpliced(Number(at), 1)];
    assert.ok(replaced?.endsWith('*'), `${pods}`);
    assert.ok(replaced === 'stopped*' || others.every((one) => one.startsWith('ready')), `${pods}`);
  }
});

test('a pod is ready only if its node agrees, and stopped only if nothing runs', () => {
  const conditions = [{ type: 'Ready', status: 'True' }];
  const node = (state: string) => ({
    containerStatuses: [{ name: 'themis', state: { [state]: {} } }],
  });
  const held = { initContainerStatuses: [{ name: 'hold', state: { running: {} } }] };
  const ok = { status: 200, text: '[+] serving' };
  const cases: [status: object, answer: object | null, state: string][] = [
    [{ conditions, ...node('running') }, ok, 'ready'],
    [{ conditions, ...node('running') }, null, 'running'],
    [{ conditions, ...node('running') }, { ...ok, status: 503 }, 'serving'],
    [node('running'), { status: 503, text: '[-] serving: it is draining' }, 'running'],
    [node('waiting'), ok, 'serving'],
    [node('terminated'), null, 'running'],
    [{ ...node('waiting'), ...held }, null, 'running'],
    [node('waiting'), null, 'stopped'],
    [{}, null, 'stopped'],
  ];
  for (const [status, answer, state] of cases) {
    assert.is(stateOf({ metadata: {}, status }, answer), state, JSON.stringify([status, answer]));
  }
  assert.is(stateOf({ metadata: { deletionTimestamp: '' }, status: { conditions } }, ok), 'absent');
});

test.run();
