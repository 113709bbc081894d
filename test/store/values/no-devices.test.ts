/** A cluster refuses what would need devices, and says what it takes. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, messageOf } from '../../../src/runtime/base/index.js';
import { noDevices } from '../../../src/store/values/index.js';

test('writes of large values and work on devices are refused by name', async () => {
  const key = Uint8Array.of(1);
  const refused: readonly [() => Promise<unknown>, string, RegExp][] = [
    [() => noDevices.write(key, key, false), 'THEMIS_VALUE_TOO_LARGE', /16777216 bytes/],
    [() => noDevices.openWriteStream(key), 'THEMIS_VALUE_TOO_LARGE', /16777216 bytes/],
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
  await noDevices.close();
});

test.run();
