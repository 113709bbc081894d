// load.mjs
import { createReadStream } from 'node:fs';
import { Readable } from 'node:stream';

/** Only a line feed ends a line: `readline` also ends one at U+2028, which JSON allows. */
async function* lines(file) {
  let rest = '';
  for await (const text of createReadStream(file, 'utf8')) {
    const parts = text.split('\n');
    parts[0] = rest + parts[0];
    rest = parts.pop();
    yield* parts;
  }
  yield rest;
}

async function* batches(file, keyOf) {
  let [batch, bytes] = [[], 0];
  for await (const text of lines(file)) {
    const line = text.trim(); // also drops a byte order mark
    if (line === '') continue;
    const value = JSON.parse(line);
    batch.push({ type: 'put', key: keyOf(value), value });
    bytes += Buffer.byteLength(line);
    if (batch.length < 1000 && bytes < 1_000_000) continue;
    yield batch;
    [batch, bytes] = [[], 0];
  }
  yield batch;
}

/** Loads a file with one JSON record on each line, at constant memory. */
export function load(level, file, keyOf) {
  const write = (batch) => level.batch(batch);
  return Readable.from(batches(file, keyOf)).forEach(write, { concurrency: 4 });
}
