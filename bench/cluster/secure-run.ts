/** A client of nodes that want certificates: writes at a fixed rate, and handshakes. */
import { once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import { performance } from 'node:perf_hooks';
import {
  type ConnectionOptions,
  connect as connectTls,
  createSecureContext,
  type TLSSocket,
} from 'node:tls';
import { connect } from '../../src/api/client/index.ts';
import { assert, codeOf, hostPortOf, must } from '../../src/runtime/base/index.ts';
import { openLoop, realPacer, type Sample, type Timing } from '../harness/index.ts';
import { keyOf, Meter, ValueSource } from '../kv/index.ts';

interface SecureNodes {
  readonly nodes: readonly string[];
  /** A folder. */
  readonly certificates: string;
  readonly servers: readonly number[];
}

export interface PacedRun extends SecureNodes, Timing {
  readonly putsPerSecond: number;
  readonly valueBytes: number;
}

export interface HandshakeRun extends SecureNodes {
  /** Connections that begin in the same moment, and how often they do. */
  readonly atOnce: number;
  readonly times: number;
  /** A whole `connect()` and its first get, instead of the handshake of TLS alone. */
  readonly isClient: boolean;
  /** Each handshake resumes the session of a first one, which is not measured. */
  readonly resumes?: boolean;
}

const randomKeys = 100_000;
const retryMs = 100;
const outstandingMax = 20_000;
/** On a busy host, the puts of the warm-up alone can outlast a short window. */
const graceMs = 60_000;

export async function runPaced(run: PacedRun): Promise<Sample> {
  const { nodes, certificates, servers, seed, valueBytes, putsPerSecond } = run;
  const view = { keyEncoding: 'view', valueEncoding: 'view' } as const;
  const db = await connect(nodes, { ...view, certificates });
  try {
    const meter = new Meter(servers);
    const values = new ValueSource(seed, valueBytes);
    // A refused put is repeated, and its latency includes the wait.
    const put = (i: number): Promise<void> => {
      return db.put(keyOf(i % randomKeys), values.next(i % randomKeys, i + 1)).catch((error) => {
        if (codeOf(error) !== 'THEMIS_OVERLOADED') throw error;
        return realPacer.pause(retryMs).then(() => put(i));
      });
    };
    const result = await openLoop({
      ...run,
      ...meter,
      ratePerSecond: putsPerSecond,
      outstandingMax,
      graceMs,
      operation: put,
      pacer: realPacer,
    });
    return meter.sample({ operations: result.completed, elapsedMs: result.elapsedMs });
  } finally {
    await db.close();
  }
}

export async function runHandshakes(run: HandshakeRun): Promise<Sample> {
  const { nodes, certificates, servers, atOnce, times } = run;
  const read = (name: string) => fs.readFileSync(path.join(certificates, name));
  const { host, port } = must(hostPortOf(must(nodes[0], 'a node')), 'an address');
  const secureContext = createSecureContext({
    ...{ minVersion: 'TLSv1.3', ca: read('ca.crt') },
    ...{ cert: read('client.crt'), key: read('client.key') },
  });
  const options: ConnectionOptions = {
    ...{ host, port, ALPNProtocols: ['h2'], secureContext },
    // Nodes are identified by their URIs.
    checkServerIdentity: () => undefined,
  };
  const meter = new Meter(servers);
  const shake = async (): Promise<void> => {
    const began = performance.now();
    const record = () => meter.histogram.record((performance.now() - began) * 1e6);
    if (run.isClient) {
      const db = await connect(nodes, { certificates });
      await db
        .get('key')
        .then(record)
        .finally(() => db.close());
      return;
    }
    const socket = connectTls(options);
    await once(socket, 'secureConnect').then(record);
    assert(socket.isSessionReused() === (run.resumes === true), 'the node accepts a ticket');
    socket.destroy();
  };
  if (run.resumes === true) options.session = await ticketOf(connectTls(options));
  meter.span.start();
  const began = performance.now();
  for (let i = 0; i < times; i++) await Promise.all(Array.from({ length: atOnce }, shake));
  const elapsedMs = performance.now() - began;
  meter.span.stop();
  return meter.sample({ operations: atOnce * times, elapsedMs });
}

/** Ends the connection once the node has sent a ticket. */
async function ticketOf(socket: TLSSocket): Promise<Buffer> {
  const [session] = await once(socket.resume(), 'session');
  socket.destroy();
  return session;
}
