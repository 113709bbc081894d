/** themis import stores what a line says, or names the line and keeps those before it. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Machine } from './in-process.ts';

async function imported(input: Buffer, segmentBytes = 2 ** 20) {
  const machine = new Machine();
  machine.write('/work/lines', input);
  const flags = ['--dir', 'd', '--segment-bytes', String(segmentBytes)];
  const { exit, err } = await machine.run(['import', 'lines', ...flags]);
  const values = await machine.use((store) => store.values().all(), { segmentBytes });
  return { exit, err, values };
}

test('numbers are stored digit for digit, also in nested values', async () => {
  const values = ['9007199254740993', '[1e400,-0,0.10]', `${'['.repeat(500)}1.0${']'.repeat(500)}`];
  const lines = values.map((value, at) => `{"value": ${value}, "key": "${at}"}\n`);
  assert.equal(await imported(Buffer.from(lines.join(''))), { exit: 0, err: '', values });
});

test('its batches fit the smallest log', async () => {
  const values = Array.from({ length: 100 }, () => 'v'.repeat(3000));
  const lines = values.map((value, key) => `${JSON.stringify({ key: String(key), value })}\n`);
  const outcome = await imported(Buffer.from(lines.join('')), 65_536);
  assert.equal(outcome, { exit: 0, err: '', values });
});

test('a wrong line is named, and the lines before it are stored', async () => {
  const reserved = Buffer.alloc(17, 0xff).toString('base64');
  for (const line of [
    `{"key": "${'k'.repeat(17_000)}", "value": ""}`,
    `{"key64": "${reserved}", "value": ""}`,
    '{"key": "b", "value": "\xe9"}',
    '{"key": "\\ud800", "value": ""}',
    '{"key": "b", "value": "", "more": 1}',
    `{"key": "b", "value": ${'['.repeat(50_000)}${']'.repeat(50_000)}}`,
  ]) {
    const input = Buffer.from(`{"key": "a", "value": "first"}\n\n${line}\n`, 'latin1');
    const { exit, err, values } = await imported(input);
    assert.equal([exit, err.match(/line \d+/g), values], [2, ['line 3'], ['first']], err);
  }
});

test.run();
