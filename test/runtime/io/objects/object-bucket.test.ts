/** The client of a bucket, against servers on loopback: credentials, refusals, proxies, stalls. */
// real-time: the AWS SDK gives a metadata service one second
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { MiB, messageOf } from '../../../../src/runtime/base/index.ts';
import { archiveLocationOf, type BucketLocation } from '../../../../src/runtime/config/index.ts';
import { BucketObjects, nodeTimers, systemRandom } from '../../../../src/runtime/io/index.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { leaveCloud } from '../../../fixtures/without-cloud.ts';
import {
  authority,
  issueAuthority,
  issueFor,
  node,
} from '../../../network/security/certificates.ts';
import { runCli } from '../../../tools/cli/spawn-cli.ts';

leaveCloud();

type Env = Record<string, string>;
type Reply = readonly [status: number, body?: string, headers?: Env];
type Handler = (request: IncomingMessage, body: Buffer) => Reply | Promise<Reply>;

const ok: Reply = [200, '', { etag: '"tag"' }];
const keys = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'secret' };
const folder = temporaryFolder();
const tea = Buffer.from('tea');
const cleanups: (() => void)[] = [];

test.after.each(() => {
  for (const cleanup of cleanups.splice(0)) cleanup();
});

function refusal(status: number, code: string, more = ''): Reply {
  return [status, `<Error><Code>${code}</Code>${more}</Error>`];
}

function file(name: string, text: string): string {
  writeFileSync(`${folder}/${name}`, text);
  return `${folder}/${name}`;
}

async function listen(server: Server): Promise<number> {
  cleanups.push(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

/** With `hosts` it serves HTTPS, with a certificate of `authority`. */
async function serve(handle: Handler, hosts?: string[]): Promise<string> {
  const listener = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const [status, body, headers] = await handle(request, await buffer(request));
    response.writeHead(status, headers).end(body);
  };
  if (hosts === undefined) return `http://127.0.0.1:${await listen(createServer(listener))}`;
  const { certificate: cert, key } = issueFor(node(1), { hosts });
  return `https://127.0.0.1:${await listen(createSecureServer({ cert, key }, listener))}`;
}

function client(endpoint: string, env: Env = keys, timers = nodeTimers()): BucketObjects {
  leaveCloud({ AWS_ENDPOINT_URL: endpoint, ...env });
  const stop = new AbortController();
  const held = setInterval(() => undefined, 1_000);
  cleanups.push(() => {
    stop.abort();
    clearInterval(held);
  });
  const deps = { timers, random: systemRandom().stream('test'), signal: stop.signal };
  return new BucketObjects(archiveLocationOf('s3://b1/x') as BucketLocation, deps);
}

/** Retries at once. */
const hasty = {
  ...nodeTimers(),
  after: (ms: number, run: () => void) => {
    return nodeTimers().after(Number.isInteger(ms) ? ms : 0, run);
  },
};

const failure = (call: Promise<unknown>) => call.then(() => 'no failure', messageOf);

/** Services that issue the token `valid`, and a bucket that accepts only that one. */
async function cloud() {
  const state = { valid: 'first', lifeMs: 3_600_000, refused: 0, issued: 0 };
  const issue = () => {
    state.issued++;
    const Expiration = new Date(Date.now() + state.lifeMs).toISOString();
    return { AccessKeyId: state.valid, SecretAccessKey: 's', Token: state.valid, Expiration };
  };
  const roles = await serve(({ url = '' }) => {
    return [200, url.endsWith('/role') ? JSON.stringify(issue()) : 'role'];
  });
  const sts = await serve(() => {
    const { Token: SessionToken, ...others } = issue();
    const fields = Object.entries({ ...others, SessionToken }).map(([k, v]) => `<${k}>${v}</${k}>`);
    const action = 'AssumeRoleWithWebIdentity';
    const result = `<${action}Result><Credentials>${fields.join('')}</Credentials></${action}Result>`;
    return [200, `<${action}Response>${result}</${action}Response>`];
  }, ['127.0.0.1']);
  const bucket = await serve(({ headers }) => {
    if (headers['x-amz-security-token'] === state.valid) return ok;
    state.refused++;
    return refusal(400, 'ExpiredToken');
  });
  const profile = () => {
    const lines = ['access_key_id=id', 'secret_access_key=s', `session_token=${state.valid}`];
    return file('credentials', `[default]\n${lines.map((line) => `aws_${line}\n`).join('')}`);
  };
  const sources = {
    variables: () => ({ ...keys, AWS_SESSION_TOKEN: state.valid }),
    file: () => ({ AWS_SHARED_CREDENTIALS_FILE: profile() }),
    container: () => ({ AWS_CONTAINER_CREDENTIALS_FULL_URI: `${roles}/role` }),
    instance: () => ({
      AWS_EC2_METADATA_SERVICE_ENDPOINT: roles,
      AWS_EC2_METADATA_DISABLED: 'false',
    }),
    identity: () => ({
      AWS_WEB_IDENTITY_TOKEN_FILE: file('token', 'identity'),
      AWS_ROLE_ARN: 'arn:aws:iam::1:role/test',
      AWS_ENDPOINT_URL_STS: sts,
      AWS_CA_BUNDLE: file('sts.pem', authority.certificate),
    }),
  } satisfies Record<string, () => Env>;
  return { state, bucket, sources };
}

test('credentials of each source are kept, and renewed when the server refuses them', async () => {
  const { state, bucket, sources } = await cloud();
  for (const [name, source] of Object.entries(sources)) {
    const objects = client(bucket, source());
    state.issued = 0;
    for (const call of [() => objects.create('a', tea), () => objects.has('a')]) {
      assert.ok(await call(), name);
      state.valid += '+';
      Object.assign(process.env, source());
      assert.equal(await Promise.all([call(), call(), call()]), [true, true, true], name);
    }
    assert.ok(state.issued <= 3, `${name}: issued ${state.issued} times`);
  }
});

test('the credentials of a role are renewed before they expire', async () => {
  const { state, bucket, sources } = await cloud();
  state.lifeMs = 20_000;
  const objects = client(bucket, sources.container());
  await objects.has('a');
  state.valid = 'second';
  assert.ok(await objects.has('a'));
  assert.is(state.refused, 0);
});

test('without credentials the sources are named, and later ones are found', async () => {
  const { bucket, sources } = await cloud();
  const objects = client(bucket, {});
  assert.match(await failure(objects.has('a')), /no credentials.*AWS_ACCESS_KEY_ID.*profile/);
  Object.assign(process.env, sources.file());
  assert.ok(await objects.has('a'));
});

test('the shipped command takes a web identity, without a word of the SDK', async () => {
  const { state, bucket, sources } = await cloud();
  leaveCloud({ AWS_ENDPOINT_URL: bucket, ...sources.identity() });
  const { err } = await runCli(['archive', 'status', 's3://b1/x'], { cwd: folder });
  assert.match(err, 'themis-archive.json is cut or altered');
  assert.not.match(err, 'SDK');
  assert.equal([state.issued, state.refused], [1, 0]);
});

test('a wrong region, Object Lock and a policy on encryption are met', async () => {
  const moved: Reply[] = [
    [301, '', { 'x-amz-bucket-region': 'eu-1', location: 'http://127.0.0.1:1/' }],
    refusal(400, 'AuthorizationHeaderMalformed', '<Region>eu-1</Region>'),
  ];
  for (const elsewhere of moved) {
    let requests = 0;
    const bucket = await serve(({ headers }, body) => {
      requests++;
      if (!headers.authorization?.includes('/eu-1/')) return elsewhere;
      const encryption = headers['x-amz-server-side-encryption'];
      const key = headers['x-amz-server-side-encryption-aws-kms-key-id'];
      if (encryption !== 'aws:kms' || key !== 'alias/a') return refusal(403, 'AccessDenied');
      if (headers['content-md5'] === createHash('md5').update(body).digest('base64')) return ok;
      return refusal(400, 'InvalidRequest', '<Message>Content-MD5 is required</Message>');
    });
    const objects = client(bucket, { ...keys, AWS_SSE_KMS_KEY_ID: 'alias/a' });
    assert.ok((await objects.create('a', tea)) && (await objects.create('b', tea)));
    assert.is(requests, 4);
    assert.match(await failure(client(bucket).create('a', tea)), 'AWS_SERVER_SIDE_ENCRYPTION');
  }
});

test('a refusal names its remedy, and is not repeated', async () => {
  const rows: [Reply, string][] = [
    [refusal(403, 'SignatureDoesNotMatch'), 'AWS_SECRET_ACCESS_KEY'],
    [refusal(400, 'ExpiredToken'), 'AWS_SESSION_TOKEN'],
    [refusal(403, 'PathStyleDomainForbidden'), 'AWS_S3_FORCE_PATH_STYLE=false'],
    [refusal(400, 'KMS.DisabledException'), 'AWS_SSE_KMS_KEY_ID'],
    [refusal(501, 'NotImplemented'), 'If-None-Match'],
    [[301, '', { 'x-amz-bucket-region': 'other.test/' }], 'AWS_REGION'],
  ];
  for (const [reply, remedy] of rows) {
    const replies = [ok, reply];
    const objects = client(await serve(() => replies.pop() ?? ok));
    assert.match(await failure(objects.create('a', tea)), remedy);
  }
});

test('a private authority is trusted by AWS_CA_BUNDLE, which may be renewed', async () => {
  const bucket = await serve(() => ok, ['127.0.0.1']);
  assert.match(await failure(client(bucket).has('a')), 'AWS_CA_BUNDLE');
  const objects = client(bucket, { ...keys, AWS_CA_BUNDLE: `${folder}/ca.pem` });
  assert.match(await failure(objects.has('a')), /does not exist.*AWS_CA_BUNDLE/);
  file('ca.pem', issueAuthority({ name: 'other' }).certificate);
  assert.match(await failure(objects.has('a')), 'AWS_CA_BUNDLE');
  file('ca.pem', authority.certificate);
  assert.ok(await objects.has('a'));
});

test('a proxy with a password leads to a bucket that has a host of its own', async () => {
  const seen: string[] = [];
  const bucket = await serve(
    ({ headers, url }) => {
      seen.push(`${headers.host}${url}`);
      return ok;
    },
    ['b1.s3.test'],
  );
  const proxy = createServer().on('connect', ({ url = '', headers }, socket) => {
    socket.on('error', () => socket.destroy());
    if (headers['proxy-authorization'] !== `Basic ${btoa('me:a@b')}`) {
      socket.end('HTTP/1.1 407 Login\r\n\r\n');
      return;
    }
    seen.push(url);
    const onward = connect(Number(new URL(bucket).port), '127.0.0.1');
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    socket.pipe(onward.on('error', () => socket.destroy())).pipe(socket);
  });
  const address = `127.0.0.1:${await listen(proxy)}`;
  const through = (HTTPS_PROXY: string) => {
    const AWS_CA_BUNDLE = file('proxied.pem', authority.certificate);
    const env = { ...keys, AWS_S3_FORCE_PATH_STYLE: 'false', AWS_CA_BUNDLE, HTTPS_PROXY };
    return client('https://s3.test', env, hasty);
  };
  const objects = through(`http://me:a%40b@${address}`);
  assert.ok((await objects.create('a', Buffer.alloc(MiB))) && (await objects.has('b')));
  assert.equal(seen, ['b1.s3.test:443', 'b1.s3.test/x/a', 'b1.s3.test/x/b']);
  const refused = await failure(through(`http://me:wrong@${address}`).has('a'));
  assert.match(refused, /answers 407.*HTTPS_PROXY/);
  assert.not.match(refused, 'wrong');
});

/** A server that answers when the test says so, and a client whose time the test advances. */
async function slowBucket() {
  const [clock, server] = [new ManualClock(), createServer()];
  const waiting: ServerResponse[] = [];
  server.on('request', (request: IncomingMessage, response: ServerResponse) => {
    request.resume().on('end', () => server.emit('waiting', waiting.push(response)));
  });
  const objects = client(`http://127.0.0.1:${await listen(server)}`, keys, memoryTimers(clock));
  const arrived = async (count: number): Promise<void> => {
    while (waiting.length < count) await once(server, 'waiting');
  };
  return { clock, objects, waiting, arrived };
}

test('uploads that share a slow uplink are not begun again; a silent read is', async () => {
  const { clock, objects, waiting, arrived } = await slowBucket();
  const uploads = [...'abcdefgh'].map((name) => objects.create(name, Buffer.alloc(MiB)));
  await arrived(8);
  const read = objects.has('a');
  await arrived(9);
  // 8 MiB at 600 kbit/s.
  clock.advance(112_000);
  await once(waiting[8] as ServerResponse, 'close');
  assert.equal(waiting.filter(({ destroyed }) => destroyed).length, 1);
  clock.advance(100);
  await arrived(10);
  for (const response of waiting) response.writeHead(200, { etag: '"tag"' }).end();
  assert.ok((await Promise.all([...uploads, read])).every(Boolean));
});

test('an upload to a silent server is begun again', async () => {
  const { clock, objects, waiting, arrived } = await slowBucket();
  const upload = objects.create('a', Buffer.alloc(MiB));
  await arrived(1);
  clock.advance(28_000);
  await once(waiting[0] as ServerResponse, 'close');
  clock.advance(100);
  await arrived(2);
  waiting[1]?.writeHead(200, { etag: '"tag"' }).end();
  assert.ok(await upload);
});

test.run();
