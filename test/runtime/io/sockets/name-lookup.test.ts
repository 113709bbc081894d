/** Names of hosts from the system, and of services from a DNS server on loopback. */
import { createSocket } from 'node:dgram';
import { setServers } from 'node:dns';
import dns from 'node:dns/promises';
import { once } from 'node:events';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf } from '../../../../src/runtime/base/index.ts';
import { systemNames } from '../../../../src/runtime/io/index.ts';

const server = createSocket('udp4');
/** SRV records by the first label of the question. */
const records: Readonly<Record<string, readonly (readonly [string, number])[]>> = {
  _themis: [
    ['n1', 7101],
    ['n2', 7102],
  ],
};

/** An answer of RFC 1035 to a question with one name; without records NXDOMAIN. */
function answerTo(query: Buffer): Buffer {
  const found = records[query.toString('latin1', 13, 13 + (query[12] as number))] ?? [];
  const questionEnd = query.indexOf(0, 12) + 5;
  const header = Buffer.from(query.subarray(0, 12));
  header.writeUInt16BE(found.length > 0 ? 0x8180 : 0x8183, 2);
  header.writeUInt16BE(found.length, 6);
  header.writeUInt32BE(0, 8);
  const answers = found.map(([host, port]) => {
    const record = Buffer.alloc(18);
    record.writeUInt16BE(0xc00c, 0); // The name of the question.
    record.writeUInt16BE(33, 2);
    record.writeUInt16BE(1, 4);
    record.writeUInt16BE(6 + host.length + 2, 10);
    record.writeUInt16BE(port, 16);
    return Buffer.concat([record, Buffer.from([host.length]), Buffer.from(`${host}\0`)]);
  });
  return Buffer.concat([header, query.subarray(12, questionEnd), ...answers]);
}

test.before(async () => {
  server.on('message', (query, { port }) => server.send(answerTo(query), port, '127.0.0.1'));
  server.bind(0, '127.0.0.1');
  await once(server, 'listening');
  const address = `127.0.0.1:${server.address().port}`;
  setServers([address]);
  assert.equal(dns.getServers(), [address], 'no question leaves this machine');
});

test.after(() => {
  server.close();
});

test('hosts and ports of a service', async () => {
  const found = await systemNames().services('_themis._tcp.example.org');
  assert.equal(
    [...found].sort((a, b) => a.port - b.port),
    [
      { host: 'n1', port: 7101 },
      { host: 'n2', port: 7102 },
    ],
  );
  const code = await systemNames().services('_other._tcp.example.org').then(String, codeOf);
  assert.is(code, 'ENOTFOUND');
});

test('addresses of a host, from the hosts file', async () => {
  const found = await systemNames().addresses('localhost');
  assert.ok(found.length > 0 && found.every((address) => ['127.0.0.1', '::1'].includes(address)));
});

test.run();
