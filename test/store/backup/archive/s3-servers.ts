/**
 * An S3 server on loopback behind a proxy that throttles, pages and fails. The server is SeaweedFS
 * (`weed` on the PATH) with THEMIS_TEST_S3=weed, and otherwise a bucket in memory.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, request, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { AwsClient } from 'aws4fetch';
import { nodeTimers, pause } from '../../../../src/runtime/io/index.ts';
import { freeAddresses } from '../../../api/server/free-ports.ts';
import { leaveCloud } from '../../../fixtures/without-cloud.ts';

leaveCloud();

export const isReal = process.env['THEMIS_TEST_S3'] === 'weed';
export const keys = { accessKeyId: 'themis', secretAccessKey: 'only for this test' };
const client = new AwsClient({ ...keys, service: 's3', region: 'us-east-1', retries: 0 });

type Reply = readonly [status: number, body?: string | Buffer, etag?: string | undefined];
type Handler = (incoming: IncomingMessage, body: Buffer) => Promise<Reply | 'cut'>;

/** `lose`: the server does it, and the answer is lost. `overwrite`: conditions are ignored. */
export type Fault =
  | ('none' | 'throttle' | 'timeout' | 'fail' | 'lose' | 'hang' | 'deny' | 'overwrite')
  | keyof typeof impostors;

/** Answers that look like success or absence, to requests that the server has not carried out. */
export const impostors = {
  page: [200, '<html>maintenance</html>'],
  'tagged page': [200, '\n<!DOCTYPE html><title>maintenance</title>', '"page"'],
  'error body': [200, '<Error><Code>InternalError</Code></Error>', '"error"'],
  empty: [200],
  'no route': [404, '<html>not found</html>'],
} as const satisfies Record<string, Reply>;

export interface TestBucket {
  /** Of the proxy. */
  readonly endpoint: string;
  faultOf: (method: string, url: string) => Fault;
  /** Lists that had a next page. */
  pagedLists: number;
  close(): Promise<void>;
}

export async function startBucket(folder: string): Promise<TestBucket> {
  const upstream = isReal ? await startWeed(folder) : await listen(memoryBucket());
  const proxy = await listen(async (incoming, body) => {
    const { method = '', url = '' } = incoming;
    const fault = bucket.faultOf(method, url);
    if (fault === 'hang') return new Promise(() => undefined);
    if (fault === 'throttle') return [503, '<Error><Code>SlowDown</Code></Error>'];
    if (fault === 'timeout') return [400, '<Error><Code>RequestTimeout</Code></Error>'];
    if (fault in impostors) return impostors[fault as keyof typeof impostors];
    if (fault === 'fail') return [500];
    if (fault === 'deny') return [403, '<Error><Code>AccessDenied</Code></Error>'];
    const reply = await forward(upstream.endpoint, incoming, body);
    if (fault === 'lose') return 'cut';
    if (fault === 'overwrite' && reply[0] === 412) return [200, '', '"replaced"'];
    if (reply[0] !== 200 || !url.includes('list-type')) return reply;
    // The server has checked the signature; the smaller page needs a new one.
    const page = await (await client.fetch(`${upstream.endpoint}${url}&max-keys=2`)).text();
    if (page.includes('<IsTruncated>true')) bucket.pagedLists++;
    return [200, page];
  });
  const close = async () => void (await Promise.all([proxy.close(), upstream.close()]));
  const bucket: TestBucket = { ...proxy, faultOf: () => 'none', pagedLists: 0, close };
  return bucket;
}

async function listen(handle: Handler) {
  const server: Server = createServer(async (incoming, response) => {
    const reply = await buffer(incoming)
      .then((body) => handle(incoming, body))
      .catch(() => 'cut' as const);
    if (reply === 'cut') response.destroy();
    else
      response.writeHead(reply[0], reply[2] === undefined ? {} : { etag: reply[2] }).end(reply[1]);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    close: async () => server.close().closeAllConnections(),
  };
}

async function forward(endpoint: string, incoming: IncomingMessage, body: Buffer): Promise<Reply> {
  const { method, headers, url } = incoming;
  const sent = request(endpoint + url, { method, headers }).end(body);
  const [answer] = (await once(sent, 'response')) as [IncomingMessage];
  return [answer.statusCode ?? 500, await buffer(answer), answer.headers.etag];
}

function memoryBucket(): Handler {
  const objects = new Map<string, Buffer>();
  return async ({ method, url = '', headers }, body) => {
    const { pathname, searchParams: query } = new URL(url, 'http://bucket');
    if (!pathname.startsWith('/backups/')) return [404, '<Error><Code>NoSuchBucket</Code></Error>'];
    const key = decodeURIComponent(pathname.slice('/backups/'.length));
    if (query.has('list-type')) return [200, listOf([...objects.keys()], query)];
    if (method === 'DELETE') return [objects.delete(key) ? 204 : 404];
    if (method !== 'PUT')
      return objects.has(key) ? [200, objects.get(key) as Buffer, '"tag"'] : [404];
    if (headers['if-none-match'] === '*' && objects.has(key)) return [412];
    objects.set(key, body);
    return [200, '', '"tag"'];
  };
}

function listOf(all: readonly string[], query: URLSearchParams): string {
  const prefix = query.get('prefix') ?? '';
  const after = (query.get('continuation-token') ?? '').slice('&+'.length);
  const own = all.filter((key) => key.startsWith(prefix));
  const names = own.map((key) => prefix + key.slice(prefix.length).replace(/\/.*/, '/'));
  const left = [...new Set(names)].sort().filter((name) => name > after);
  const page = left.slice(0, Number(query.get('max-keys') ?? 1_000));
  const rows = page.map((name) =>
    name.endsWith('/') ? `<Prefix>${name}</Prefix>` : `<Key>${name}</Key>`,
  );
  const next = `<NextContinuationToken>&amp;+${page.at(-1)}</NextContinuationToken>`;
  const end = `<IsTruncated>${left.length > page.length}</IsTruncated>${next}`;
  return `<ListBucketResult><Prefix>${prefix}</Prefix>${rows.join('')}${end}</ListBucketResult>`;
}

/** Has the bucket `backups`, and room for `volumes` of 64 MB. */
export async function startWeed(folder: string, volumes = 32) {
  mkdirSync(folder);
  const credentials = [{ accessKey: keys.accessKeyId, secretKey: keys.secretAccessKey }];
  const identities = [{ name: 'themis', credentials, actions: ['Admin', 'Read', 'Write', 'List'] }];
  writeFileSync(`${folder}/s3.json`, JSON.stringify({ identities }));
  const names = ['s3', 'master', 'volume', 'filer'].flatMap((one) => [
    `${one}.port`,
    `${one}.port.grpc`,
  ]);
  const addresses = await freeAddresses(names.length);
  const ports = names.map((name, at) => `-${name}=${addresses[at]?.split(':')[1]}`);
  const flags = [
    ...['-ip=127.0.0.1', '-ip.bind=127.0.0.1', '-master.telemetry=false', '-s3.port.iceberg=0'],
    ...[`-dir=${folder}`, '-master.volumeSizeLimitMB=64', `-volume.max=${volumes}`],
    ...[`-filer.localSocket=${folder}/filer.sock`, `-s3.localSocket=${folder}/s3.sock`],
    ...['-s3', `-s3.config=${folder}/s3.json`],
  ];
  const weed = spawn('weed', ['server', ...flags, ...ports], { cwd: folder, stdio: 'ignore' });
  await once(weed, 'spawn');
  const ended = once(weed, 'exit');
  process.once('exit', () => weed.kill('SIGKILL'));
  const endpoint = `http://${addresses[0]}`;
  const create = () => client.fetch(`${endpoint}/backups`, { method: 'PUT' });
  while (
    !(await create().then(
      ({ ok }) => ok,
      () => false,
    ))
  ) {
    if (weed.exitCode !== null) throw new Error(`weed has ended with ${weed.exitCode}`);
    await pause(nodeTimers(), 250);
  }
  const close = async (): Promise<void> => {
    weed.kill('SIGKILL');
    await ended;
  };
  return { endpoint, close };
}
