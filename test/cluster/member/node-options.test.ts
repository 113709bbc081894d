/** Options of a node that are refused, and what the refusal names. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { type NodeOptions, validateNodeOptions } from '../../../src/cluster/member/index.ts';
import { isThemisError } from '../../../src/runtime/base/index.ts';

const sound: NodeOptions = {
  directory: './n1',
  listen: '127.0.0.1:7101',
  peers: ['127.0.0.1:7101', '127.0.0.1:7102', '[::1]:7103'],
  certificates: null,
  zone: 'rack-1',
  shards: 4,
};

const refused: readonly (readonly [Readonly<Record<string, unknown>>, RegExp])[] = [
  [{ directory: '' }, /directory is missing/],
  [{ listen: '127.0.0.1' }, /listen: "127\.0\.0\.1" is no address/],
  [{ listen: '127.0.0.1:70000' }, /no address/],
  [{ listen: 7101 }, /no address/],
  [{ listen: '::1:7101' }, /no address/],
  [{ listen: undefined }, /listen is missing/],
  [{ listen: '0.0.0.0:7101' }, /without encryption/],
  [{ listen: '127.0.0.1.example.org:7101' }, /without encryption/],
  [{ peers: ['127.0.0.1:7101', 'db.example.org:7102'] }, /db\.example\.org.*without encryption/],
  [{ peers: '127.0.0.1:7101' }, /peers must be a list/],
  [{ peers: Array.from({ length: 256 }, (_, i) => `127.0.0.1:${7101 + i}`) }, /at most 255/],
  [{ peers: ['127.0.0.1:7101', '127.0.0.1:7101'] }, /twice/],
  [{ peers: ['127.0.0.1:0'] }, /needs a port/],
  [{ advertise: 'db.example.org:7101' }, /advertise: .*without encryption/],
  [{ advertise: '[::]:7101', certificates: 'tls' }, /advertise is \[::\]:7101; give the host/],
  [{ advertise: '127.0.0.1:0' }, /advertise is 127\.0\.0\.1:0/],
  [{ advertise: '0.0.0.0:7101' }, /advertise is 0\.0\.0\.0:7101; give the host/],
  [{ advertise: '127.0.0.1:7102', listen: '127.0.0.1:0' }, /advertise needs listen/],
  [{ advertise: '127.0.0.1:9' }, /peers names this node as 127\.0\.0\.1:7101/],
  [{ zone: 'a/b' }, /zone is "a\/b"/],
  [{ announce: '127.0.0.1:2379' }, /announce: .*write etcd:/],
  [{ certificates: undefined }, /certificates is missing/],
  [{ insecure: true }, /"insecure" in options is no option/],
  [{ engine: { durability: 'buffered' } }, /"durability" in engine is no option/],
  [{ engine: { cacheBytes: -1 } }, /cacheBytes/],
  [{ callFailed: 'log' }, /callFailed must be a function/],
  [{ shards: 0 }, /shards must be/],
  [{ shards: 1.5 }, /shards must be/],
  [{ shards: 1025 }, /shards must be/],
];

test('sound options pass, and a later start needs the folder alone', () => {
  assert.is(validateNodeOptions(sound), sound);
  validateNodeOptions({ directory: './n1', certificates: null });
  validateNodeOptions({ ...sound, listen: '0.0.0.0:7101', certificates: './certs' });
});

for (const [change, what] of refused) {
  test(`refused: ${JSON.stringify(change)}`, () => {
    const options = { ...sound, ...change } as NodeOptions;
    assert.throws(
      () => validateNodeOptions(options),
      (error: unknown) => isThemisError(error, 'THEMIS_CONFIG_INVALID') && what.test(error.message),
    );
  });
}

test.run();
