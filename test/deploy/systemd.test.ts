/** The systemd unit fits the configuration that deploy/README.md gives for it. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { hostPortOf } from '../../src/runtime/base/index.ts';
import { textOf } from './files.ts';

const readme = textOf('deploy/README.md');
const example = JSON.parse(/```json\n([^`]*)```/.exec(readme)?.[1] ?? '');

function settingOf(key: string): string {
  return (
    new RegExp(`^${key}=-?(.+)`, 'm').exec(textOf('deploy/systemd/themis.service'))?.[1] ?? key
  );
}

test('Prometheus reaches the node at its own address', () => {
  assert.is(hostPortOf(example.http)?.host, hostPortOf(example.listen)?.host);
});

test('the unit reads the keys and may write the archive where the manual puts them', () => {
  assert.match(readme, `\`${settingOf('EnvironmentFile')}\``);
  assert.match(readme, `"archive": "${settingOf('ReadWritePaths')}/`);
});

test.run();
