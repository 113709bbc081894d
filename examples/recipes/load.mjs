// load.mjs
import { createReadStream } from 'node:fs';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';

async function* batches(file, keyOf) {
  let [batch, bytes] = [[], 0];
  for await (const line of createInterface({ input: createReadStream(file) })) {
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
