/** What the Helm chart renders. The suite `kubernetes` runs it under an API server. */
import { spawnSync } from 'node:child_process';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { pathOf } from './files.ts';

function helm(values: object) {
  const set = Object.entries(values).map(
    ([key, one]) => `--set-json=${key}=${JSON.stringify(one)}`,
  );
  const all = ['template', 'db', pathOf('deploy/helm'), ...set];
  return spawnSync('helm', all, { encoding: 'utf8' });
}

function objectsOf(values: object): string[] {
  const { status, stdout, stderr } = helm(values);
  assert.is(status, 0, stderr);
  return stdout.split(/^---$/m).filter((text) => text.includes('kind:'));
}

const hasHelm = spawnSync('helm', ['version']).error === undefined;

function withHelm(title: string, run: () => void): void {
  test(title, hasHelm ? run : () => console.log(`skip: ${title}: needs helm`));
}

withHelm('every object and pod gets the labels, and every pod the priority class', () => {
  const more = { certificates: { issuer: { name: 'ca' } }, serviceAccount: { create: true } };
  const given = { labels: { team: 'true' }, priorityClassName: 'high' };
  for (const text of objectsOf({ ...given, ...more, networkPolicy: { enabled: true } })) {
    const pods = Number(/^kind: (StatefulSet|Deployment)$/m.test(text));
    assert.is(text.split('"team": "true"').length - 1, 1 + pods, text);
    assert.is(text.split('priorityClassName: "high"').length - 1, pods, text);
  }
});

withHelm("the policy admits the chart's pods and the given peers, each to its port", () => {
  const peer = (app: string) => [{ podSelector: { matchLabels: { app } } }];
  const admitted = (networkPolicy: object) => {
    const text = objectsOf({ networkPolicy }).find((one) => one.includes('kind: NetworkPolicy'));
    return text?.split('ingress:')[1]?.match(/(?<=port: )\d+|(?<=app"?: ?"?)[\w-]+/g);
  };
  assert.is(admitted({ enabled: false }), undefined);
  assert.equal(admitted({ enabled: true }), ['7101', 'db', '9101', 'db-rollout']);
  const given = { enabled: true, clients: peer('web'), monitoring: peer('scraper') };
  assert.equal(admitted(given), ['7101', 'db', 'web', '9101', 'db-rollout', 'scraper']);
});

withHelm('only if-missing gives the nodes a flag, which earlier images refuse', () => {
  for (const restore of ['never', 'if-missing']) {
    const archive = { url: 's3://b/p', credentialsSecret: 's3', restore };
    const flags = helm({ archive }).stdout.match(/--restore\S*/g) ?? [];
    assert.equal(flags, restore === 'never' ? [] : ['--restore=if-missing']);
  }
});

withHelm('values that would have no effect, or break a selector, are refused', () => {
  for (const [values, reason] of [
    [{ labels: { app: 'other' } }, /the chart sets itself/],
    [{ archive: { restore: 'if-missing' } }, /needs archive.url/],
    [{ networkPolicy: { clients: [{ podSelector: {} }] } }, /need networkPolicy.enabled/],
    [{ networkPolicy: { enabled: true, clients: [{ app: 'web' }] } }, /clients/],
  ] as const) {
    assert.match(helm(values).stderr, reason);
  }
});

test.run();
