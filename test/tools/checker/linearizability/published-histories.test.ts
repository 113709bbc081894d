/** The readers of published histories; the suite `histories` checks the histories themselves. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { operationsOf } from '../../../../src/tools/checker/linearizability/client-history.ts';
import { checkPublished, parseKeyValueEdn, parseRegisterLog } from './published-histories.ts';

const lines = (...texts: readonly string[]): string =>
  texts
    .map((text) => `INFO  jepsen.util - ${text.replaceAll(' ', '\t').replace('_', ' ')}\n`)
    .join('');

test('a register log is read: answers, failures of a cas, and what was never answered', () => {
  const text = lines(
    '0 :invoke :write 3',
    '1 :invoke :cas [3_5]',
    '0 :ok :write 3',
    '1 :fail :cas [3_5]',
    '0 :invoke :read nil',
    '1 :invoke :write nil',
    '0 :ok :read 3',
    '1 :info :write :timed-out',
  );
  const operations = operationsOf(parseRegisterLog(text));
  const [key, open] = ['register', { kind: 'open' }];
  assert.equal(
    operations.map(({ process, input, outcome }) => [process, input, outcome]),
    [
      [0, { f: 'put', key, value: '3' }, { kind: 'answered', output: true }],
      [1, { f: 'cas', key, from: '3', to: '5' }, { kind: 'answered', output: false }],
      [0, { f: 'get', key }, { kind: 'answered', output: '3' }],
      [1, { f: 'delete', key }, open],
    ],
  );
  assert.is(checkPublished('etcd/', text).kind, 'linearizable');
});

test('EDN is read', () => {
  const text = [
    '{:process 1, :type :invoke, :f :append, :key "k", :value "a b"}',
    '{:process 2, :type :invoke, :f :get, :key "k", :value nil}',
    '{:process 2, :type :ok, :f :get, :key "k", :value ""}',
    '{:process 1, :type :ok, :f :append, :key "k", :value "a b"}',
    '{:process 2, :type :invoke, :f :get, :key "k", :value nil}',
    '{:process 2, :type :ok, :f :get, :key "k", :value "a b"}',
  ].join('\n');
  assert.is(checkPublished('kv/', text).kind, 'linearizable');
  assert.is(checkPublished('kv/', text.replaceAll('"a b"', '"a"')).kind, 'linearizable');
  assert.is(checkPublished('kv/', text.replace('"a b"', '"a"')).kind, 'not-linearizable');
});

test('what is not such a log is refused', () => {
  assert.throws(
    () => parseRegisterLog('INFO  jepsen.util - 0\t:invoke\t:read\n'),
    /line of the log/,
  );
  assert.throws(() => parseRegisterLog(lines('0 :ok :read 1')), /was invoked/);
  assert.throws(() => parseKeyValueEdn('{:process 1}'), /line of EDN/);
});

test.run();
