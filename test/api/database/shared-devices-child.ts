/**
 * A process that opens the store of its argument, says how that went, puts a large value under
 * every word that it is given, and closes when there are no more.
 */
import { createInterface } from 'node:readline';
import { open } from '../../../src/api/database/index.ts';
import { codeOf, messageOf } from '../../../src/runtime/base/index.ts';

const location = process.argv[2];
const say = (words: string): void => {
  process.stdout.write(`${words}\n`);
};

if (location !== undefined) {
  try {
    const db = await open(location, { redundancy: '2+1', segmentBytes: 2 ** 20 });
    say('open');
    for await (const word of createInterface({ input: process.stdin })) {
      await db.put(word, word.repeat(20_000));
      say(`put ${word}`);
    }
    await db.close();
    say('closed');
  } catch (error) {
    say(`${codeOf(error)}: ${messageOf(error)}`);
  }
}
