/** Commands that a plain store decides at its log. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../../src/index.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';

test('the refusals that one commit releases let the event loop turn', async () => {
  await using db = await open(temporaryFolder(), { segmentBytes: 1 << 22 });
  let [refused, inTurn, inTurnMax] = [0, 0, 0];
  const endTurn = (): void => {
    inTurn = 0;
  };
  const count = ({ code }: { code?: string }): void => {
    assert.is(code, 'THEMIS_COMMIT_REFUSED');
    refused++;
    if (inTurn++ === 0) setImmediate(endTurn);
    inTurnMax = Math.max(inTurnMax, inTurn);
  };
  const hit = () => db.commit([{ type: 'increment', key: 'calls', max: 5 }]).catch(count);
  await Promise.all(Array.from({ length: 2_000 }, hit));
  assert.is(refused, 1_995);
  assert.ok(inTurnMax <= 200, `${inTurnMax} refusals in one turn`);
});

test.run();
