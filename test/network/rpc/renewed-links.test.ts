/** Links between nodes move to new certificates, so the removal of the old CA cuts none. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { PeerNetwork, RpcClient, RpcServer } from '../../../src/network/rpc/index.ts';
import { nodeClock, nodeTimers } from '../../../src/runtime/io/index.ts';
import { eventually } from '../../deploy/eventually.ts';
import { authority, issueAuthority, issueFor, node, TestFolder } from '../security/certificates.ts';

const next = issueAuthority({ name: 'Next CA' });
const both = authority.certificate + next.certificate;

async function start(number: number, ports: Map<number, number>) {
  const timers = nodeTimers();
  const files = new TestFolder('node', issueFor(node(number)));
  const certificates = await files.open();
  /** The issuer of the peer's certificate on each open connection, in either direction. */
  const issuers = new Map<object, string>();
  const admit = certificates.admit.bind(certificates);
  certificates.admit = (presented, ...rest) => {
    const admitted = admit(presented, ...rest);
    issuers.set(admitted, presented[0].issuer);
    const release = (): void => {
      issuers.delete(admitted);
      admitted.release();
    };
    return { ...admitted, release };
  };
  const places = () => ({
    addressOf: (to: number) => `127.0.0.1:${ports.get(to)}`,
    start: () => ({ node: number, incarnation: 1, boot: 1 }),
    isReplaced: () => false,
  });
  const client = new RpcClient({ certificates, timers, keepsRefused: true });
  const network = new PeerNetwork({ client, timers, places, isExpired: () => false });
  const served = { certificates, timers, clock: nodeClock(), methods: network.methods };
  const server = await RpcServer.listen({
    ...served,
    host: '127.0.0.1',
    port: 0,
    interceptors: [],
  });
  ports.set(number, server.port);
  const transport = network.connect();
  const counts = { sent: 0, received: 0, disconnects: 0 };
  transport.receiver = (packets) => {
    counts.received += packets.length;
  };
  transport.disconnected = () => counts.disconnects++;
  return {
    counts,
    issuers: () => [...new Set(issuers.values())],
    send: (to: number) => {
      for (const isUrgent of [true, false])
        transport.send(to, Uint8Array.of(counts.sent++), isUrgent);
    },
    trust: (authorities: string) => {
      files.write({ 'ca.crt': authorities });
      return certificates.refresh();
    },
    renew: () => {
      files.issue(issueFor(node(number), {}, next));
      return certificates.refresh();
    },
    stop: () => {
      transport.close();
      certificates.close();
      return server.stop();
    },
  };
}

for (const isTrustLate of [false, true]) {
  test(`a new CA costs no packet or link${isTrustLate ? ', if trusted late' : ''}`, async () => {
    const ports = new Map<number, number>();
    const one = await start(1, ports);
    const two = await start(2, ports);
    const exchange = async (): Promise<void> => {
      one.send(2);
      two.send(1);
      const { sent } = one.counts;
      const expected = { sent, received: sent, disconnects: 0 };
      await eventually(async () => assert.equal([one.counts, two.counts], [expected, expected]));
    };
    try {
      await exchange();
      await one.trust(both);
      if (!isTrustLate) await two.trust(both);
      await exchange();
      await one.renew();
      await exchange();
      await two.trust(both);
      await eventually(async () => assert.equal(two.issuers(), ['CN=Next CA']));
      await two.renew();
      await eventually(async () => assert.equal(one.issuers(), ['CN=Next CA']));
      for (const end of [one, two]) {
        await end.trust(next.certificate);
        await exchange();
      }
    } finally {
      await Promise.all([one.stop(), two.stop()]);
    }
  });
}

test.run();
