/** A cluster refuses what would need devices, and says what it takes. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, messageOf } from '../../../src/runtime/base/index.js';
import { noDevices } from '../../../src/store/values/index.js';

test('work on devices is refused by name', async () => {
  const refused: readonly [() => Promise<unknown>, string, RegExp][] = [
    [() => noDevices.addDevice('/x', false), 'THEMIS_CONFIG_INVALID', /look after their devices/],
    [
      () => noDevices.repair({ kind: 'survey' }, () => undefined),
      'THEMIS_CONFIG_INVALID',
      /look after their devices/,
    ],
  ];
  for (const [work, code, message] of refused) {
    const error: unknown = await work().catch((caught: unknown) => caught);
    assert.is(codeOf(error), code);
    assert.match(messageOf(error), message);
  }
  assert.is(noDevices.inUse, false);
});

test.run();
