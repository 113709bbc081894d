/** A cluster refuses what would need devices, and says what it takes. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, messageOf } from '../../../src/runtime/base/index.ts';
import { noDevices } from '../../../src/store/values/index.ts';

test('work on devices is refused by name', async () => {
  const error: unknown = await noDevices.addDevice('/x', false).catch((caught: unknown) => caught);
  assert.is(codeOf(error), 'THEMIS_CONFIG_INVALID');
  assert.match(messageOf(error), /look after their devices/);
});

test.run();
