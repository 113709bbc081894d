/** The states in which a read may find a key, given the history of its writes. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  findWrongKeys,
  type KeyEvent,
  type KeyExpiry,
  type KeySighting,
} from '../../../src/tools/checker/index.ts';

interface Write {
  readonly outcome?: 'done' | 'refused' | 'unknown';
  readonly expiry?: KeyExpiry;
  readonly keys?: readonly string[];
}

/** Every call takes 10 ms. */
function write(startMs: number, value: string | null, given: Write = {}): KeyEvent[] {
  const { outcome = 'done', expiry = { kind: 'never' }, keys = ['k'] } = given;
  const id = `${startMs}`;
  const begun: KeyEvent = {
    kind: 'write',
    id,
    startMs,
    changes: keys.map((key) => [key, value, expiry]),
  };
  return outcome === 'unknown' ? [begun] : [begun, { kind: outcome, id, endMs: startMs + 10 }];
}

function read(startMs: number, ...found: KeySighting[]): KeyEvent[] {
  return [{ kind: 'read', call: 'get', startMs, endMs: startMs + 10, found }];
}

const judge = (...calls: KeyEvent[][]) => findWrongKeys(calls.flat(), { offsetMs: 0, errorMs: 5 });
const until = (expiresMs: number): Write => ({ expiry: { kind: 'at', expiresMs } });
const unknown: Write = { outcome: 'unknown' };

test('a read at 100 ms may find exactly these values', () => {
  const first = write(0, 'a');
  const cases: Record<string, readonly [calls: KeyEvent[][], allowed: string]> = {
    'no write': [[], '-'],
    acknowledged: [[first], 'a'],
    replaced: [[first, write(20, 'b')], 'b'],
    deleted: [[first, write(20, null)], '-'],
    concurrent: [[first, write(5, 'b')], 'ab'],
    refused: [[first, write(20, 'b', { outcome: 'refused' })], 'a'],
    'unknown, and may arrive late': [[write(0, 'a', unknown), write(20, 'b')], 'ab'],
    'unknown, and seen since': [[first, write(20, 'b', unknown), read(40, ['k', 'b'])], 'b'],
    'during the read': [[first, write(95, 'b')], 'ab'],
    'after the read': [[first, write(120, 'b')], 'a'],
    expired: [[first, write(20, 'b', until(94))], '-'],
    'expired within the error of the clock': [[write(0, 'a', until(96))], 'a-'],
    'not yet expired': [[write(0, 'a', until(116))], 'a'],
    'updated, and expired': [
      [write(0, 'a', until(50)), write(20, 'b', { expiry: { kind: 'kept' } })],
      '-',
    ],
  };
  for (const [name, [calls, allowed]] of Object.entries(cases)) {
    const passing = ['a', 'b', null].filter(
      (value) => judge(...calls, read(100, ['k', value])).length === 0,
    );
    assert.is(passing.map((value) => value ?? '-').join(''), allowed, name);
  }
});

test('a value has the expiry of its write', () => {
  const expiries = [null, 60_000, 60_001, 90_000];
  const ttl: Write = { expiry: { kind: 'after', ttlMs: 60_000 } };
  const cases: readonly (readonly [Write, typeof expiries])[] = [
    [{}, [null]],
    [until(60_000), [60_000]],
    [ttl, [60_000, 60_001]],
    [{ ...ttl, ...unknown }, [60_000, 60_001, 90_000]],
  ];
  for (const [given, allowed] of cases) {
    const passes = (ms: number | null) =>
      judge(write(0, 'a', given), read(100, ['k', 'a', ms])).length === 0;
    assert.equal(expiries.filter(passes), allowed);
  }
});

test('a write of unknown outcome is in all its keys or in none', () => {
  const batch = write(0, 'a', { ...unknown, keys: ['k', 'l'] });
  const found = (k: string | null, l: string | null) => judge(batch, read(100, ['k', k], ['l', l]));
  assert.equal(found('a', 'a'), []);
  assert.equal(found(null, null), []);
  assert.equal(found(null, 'a'), ['get found k absent; expected "a"']);
  assert.equal(found('a', null), ['get found l absent; expected "a"']);
});

test.run();
