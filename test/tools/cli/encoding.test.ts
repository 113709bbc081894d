/** Bytes as text and back. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { decodeText, encodeBytes, textEncodings } from '../../../src/tools/cli/common/encoding.ts';
import { codeThrown } from '../../fixtures/failures.ts';
import * as fc from '../../fixtures/properties.ts';

test('what is encoded decodes to the same bytes, in whatever encoding was used', async () => {
  await fc.assert(
    fc.property(fc.uint8Array(), fc.constantFrom(...textEncodings), (bytes, wanted) => {
      const { text, encoding } = encodeBytes(bytes, wanted);
      assert.equal(decodeText(text, encoding, 'it'), Buffer.from(bytes));
      if (wanted !== 'utf8') assert.is(encoding, wanted);
    }),
  );
  assert.is(encodeBytes(Buffer.from([0xff]), 'utf8').encoding, 'base64');
});

test('what is not in the encoding is refused, not cut short', () => {
  const cases = [
    ['hex', '0'],
    ['hex', 'zz'],
    ['hex', '00gg'],
    ['base64', 'a'],
    ['base64', 'ab!c'],
    ['base64', 'YWJj ZGVm'],
  ] as const;
  for (const [encoding, text] of cases) {
    assert.is(
      codeThrown(() => decodeText(text, encoding, 'the key')),
      'THEMIS_USAGE',
      `${encoding} ${text}`,
    );
  }
  assert.equal(decodeText('YQ', 'base64', 'it'), Buffer.from('a'), 'padding may be left out');
});

test.run();
