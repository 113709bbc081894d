/** A confined client's large value is staged only once the next leader can find its owner. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Confinement } from '../../../src/network/security/index.ts';
import { ConfinedCalls } from '../../../src/network/session/access/confined-calls.ts';
import { ConfinedOwners } from '../../../src/network/session/access/confined-owners.ts';
import { codeOf, must, ThemisError } from '../../../src/runtime/base/index.ts';
import { VirtualTime } from '../resilience/virtual-time.ts';
import { identities } from './two-applications.ts';

const recordMs = 60_000;

for (const [code, outcome] of [
  [null, 'staged'],
  ['THEMIS_OUTCOME_UNKNOWN', 'THEMIS_UNAVAILABLE'],
] as const) {
  test(`staging waits for a slow record of the owner, and ends as ${outcome}`, async () => {
    const time = new VirtualTime();
    const write = async ([operation]: readonly { key: Buffer }[]) => {
      if (!operation?.key.includes('owner/')) return;
      await time.after(recordMs);
      if (code !== null) throw new ThemisError(code, 'The leader was lost.');
    };
    const owners = new ConfinedOwners({ ...time, store: () => ({ write }) } as never);
    const confinement = must(Confinement.of(identities.shop), 'the shop is confined');
    const calls = new ConfinedCalls(
      { confinement, refused: () => undefined },
      owners,
      null as never,
    );
    const values = calls.values({ stage: async () => Buffer.alloc(128) } as never);
    const beganMs = time.clock.monotonicMs();
    const staged = values.stage([], undefined).then(() => 'staged', codeOf);
    assert.is(await time.until(staged), outcome);
    assert.is(time.clock.monotonicMs() - beganMs, recordMs);
  });
}

test.run();
