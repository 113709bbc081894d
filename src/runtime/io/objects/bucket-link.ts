/** HTTP to the server of a bucket: connections, proxy, trusted authorities, and stalls. */

import { once } from 'node:events';
import * as http from 'node:http';
import * as https from 'node:https';
import { isIPv6, type Socket } from 'node:net';
import { connect, createSecureContext, type SecureContext } from 'node:tls';
import {
  codeOf,
  GiB,
  isBytes,
  isThemisError,
  KiB,
  MiB,
  messageOf,
  ThemisError,
} from '../../base/index.ts';
import type { BucketLocation } from '../../config/index.ts';
import { nodeBackgroundFiles } from '../files/background-files-node.ts';
import { type Timers, within } from '../time/clock.ts';

export interface LinkRequest {
  readonly method: string;
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array | undefined;
  /** From 1. Each further attempt allows for a slower uplink. */
  readonly attempt: number;
}

export interface LinkAnswer {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: Buffer;
}

/** A request fails after this long without progress. */
const silenceMs = 10_000;
const tickMs = 1_000;
/** The slowest uplink that a first attempt allows for, shared by all uploads. */
const uplinkBytesPerTick = 64_000;
const pieceBytes = 256 * KiB;
/** No object is longer. */
const answerBytesMax = 2 * GiB;
const authoritiesBytesMax = 4 * MiB;
/** Idle connections are closed before Node's and Amazon's servers do so, after about 5 s. */
const pooling = { keepAlive: true, timeout: 4_000 };

export class BucketLink {
  /** Connects through the proxy, and trusts the authorities of the bucket. */
  readonly secureAgent: https.Agent;
  readonly #plainAgent = new http.Agent(pooling);
  readonly #place: BucketLocation;
  readonly #timers: Timers;
  readonly #signal: AbortSignal;
  /** Requests with a body that have no answer yet. */
  #uploads = 0;
  #trusted: { readonly pem: Buffer; readonly secureContext: SecureContext } | null = null;

  /** The signal ends all requests and connections. */
  constructor(place: BucketLocation, timers: Timers, signal: AbortSignal) {
    this.#place = place;
    this.#timers = timers;
    this.#signal = signal;
    const createConnection = (to: AgentTarget, done: (error: unknown, socket?: Socket) => void) => {
      this.#connect(to).then((socket) => done(null, socket), done);
    };
    this.secureAgent = Object.assign(new https.Agent(pooling), { createConnection });
    const close = (): void => {
      for (const agent of [this.secureAgent, this.#plainAgent]) agent.destroy();
    };
    signal.addEventListener('abort', close, { once: true });
  }

  /** Follows no redirect, which would take a signed request to a host that nobody configured. */
  async send({ method, url, headers, body, attempt }: LinkRequest): Promise<LinkAnswer> {
    this.#signal.throwIfAborted();
    const isSecure = url.startsWith('https:');
    const agent = isSecure ? this.secureAgent : this.#plainAgent;
    const request = (isSecure ? https : http).request(url, { method, headers, agent });
    const uploads = body === undefined ? 0 : 1;
    this.#uploads += uploads;
    const share = (): number => uplinkBytesPerTick / attempt / Math.max(1, this.#uploads);
    const watch = watchForStall(this.#timers, body?.length ?? 0, share);
    try {
      const answer = await Promise.race([exchange(request, body, watch.advance), watch.stalled]);
      // The server may refuse a body before its end, and the caller may then reuse that memory.
      if (!request.writableFinished) request.destroy();
      return answer;
    } catch (error) {
      request.destroy();
      throw error;
    } finally {
      this.#uploads -= uploads;
      watch.cancel();
    }
  }

  async #connect({ host, port, servername }: AgentTarget): Promise<Socket> {
    const trust = await this.#trust();
    const proxy = this.#place.proxyFor(host, Number(port));
    const target = `${isIPv6(host) ? `[${host}]` : host}:${port}`;
    const route = proxy === null ? {} : { socket: await this.#tunnel(proxy, target, trust) };
    this.#signal.throwIfAborted();
    return connect({ host, port: Number(port), servername, ...trust, ...route }).setNoDelay();
  }

  /** Reads the file for each connection, so that it can be renewed. */
  async #trust(): Promise<{ secureContext?: SecureContext }> {
    const file = this.#place.authoritiesFile;
    if (file === null) return {};
    const read = await nodeBackgroundFiles().read(file, authoritiesBytesMax).catch(messageOf);
    const pem = Buffer.from(read ?? 'it does not exist');
    if (!pem.includes('CERTIFICATE-----')) {
      const why = isBytes(read) ? 'it is not in PEM' : pem;
      throw new ThemisError('THEMIS_CONFIG_INVALID', `${file} gives no certificate: ${why}`);
    }
    if (this.#trusted?.pem.equals(pem) !== true) {
      this.#trusted = { pem, secureContext: createSecureContext({ ca: pem }) };
    }
    return { secureContext: this.#trusted.secureContext };
  }

  async #tunnel(proxy: URL, target: string, trust: object): Promise<Socket> {
    const login = decodeURIComponent(`${proxy.username}:${proxy.password}`);
    const headers: Record<string, string> = { host: target };
    if (login !== ':')
      headers['proxy-authorization'] = `Basic ${Buffer.from(login).toString('base64')}`;
    // Node would take the name of a TLS server from the header `host`, which names the target.
    const servername = /^\[|^[\d.]+$/.test(proxy.hostname) ? '' : proxy.hostname;
    const options = { method: 'CONNECT', path: target, headers, agent: false, servername };
    const request = (proxy.protocol === 'https:' ? https : http).request(proxy.origin, {
      ...options,
      ...trust,
    });
    const connected = once(request.end(), 'connect', { signal: this.#signal });
    try {
      const [answer, socket] = await within(this.#timers, silenceMs, connected, stall);
      if (answer.statusCode === 200) return socket;
      socket.destroy();
      throw new ThemisError('THEMIS_IO', `it answers ${answer.statusCode}`);
    } catch (error) {
      request.on('error', () => undefined).destroy();
      throw new ThemisError(
        'THEMIS_IO',
        `the proxy ${proxy.host} fails: ${reasonOf(error)}`,
        error,
      );
    }
  }
}

/** The options that an agent passes to `createConnection`. */
interface AgentTarget {
  readonly host: string;
  readonly port: number | string;
  readonly servername: string;
}

/** Calls `advance` whenever bytes have left or arrived. */
async function exchange(
  request: http.ClientRequest,
  body: Uint8Array | undefined,
  advance: () => void,
): Promise<LinkAnswer> {
  const writeFrom = (at: number): void => {
    advance();
    if (body === undefined || at + pieceBytes >= body.length) request.end(body?.subarray(at));
    else
      request.write(body.subarray(at, at + pieceBytes), (no) => no || writeFrom(at + pieceBytes));
  };
  const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
    request.on('response', resolve).on('error', reject);
    if (body !== undefined) request.setHeader('content-length', body.length);
    writeFrom(0);
  });
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response) {
    advance();
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > answerBytesMax) throw new ThemisError('THEMIS_IO', 'the answer does not end');
  }
  const { statusCode: status = 0, headers } = response;
  return { status, headers, body: Buffer.concat(chunks) };
}

/**
 * The system and proxies buffer megabytes, so an upload may advance unseen. After each visible
 * advance it therefore gets the time that its whole body needs at `share` bytes a tick.
 */
function watchForStall(timers: Timers, bodyBytes: number, share: () => number) {
  let [unseenBytes, silentMs] = [bodyBytes, 0];
  let timer: { cancel(): void };
  const stalled = new Promise<void>((resolve) => {
    const tick = (): void => {
      if (unseenBytes > 0) unseenBytes -= share();
      else silentMs += tickMs;
      if (silentMs >= silenceMs) resolve();
      else timer = timers.after(tickMs, tick);
    };
    timer = timers.after(tickMs, tick);
  });
  const advance = (): void => {
    [unseenBytes, silentMs] = [bodyBytes, 0];
  };
  return { stalled: stalled.then(stall), advance, cancel: () => timer.cancel() };
}

function stall(): never {
  throw new ThemisError('THEMIS_IO', 'no answer in time');
}

/** When all addresses of a host fail, Node's error has only a code. */
export function reasonOf(error: unknown): string {
  return messageOf(error) || (codeOf(error) ?? 'the connection failed');
}

/** Node's codes for a certificate that fails its verification. */
const certificateCodes = /CERT|^UNABLE_TO_|^INVALID_(CA|PURPOSE)$|^PATH_LENGTH_EXCEEDED$/;

/** Whether a certificate, or the file of authorities, was refused. No retry changes that. */
export function isTrustFailure(error: unknown): boolean {
  const code = codeOf(error) ?? '';
  if (code === 'THEMIS_CONFIG_INVALID' || certificateCodes.test(code)) return true;
  return isThemisError(error) && isTrustFailure(error.cause);
}
