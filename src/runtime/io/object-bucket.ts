/** Objects in an S3 bucket. The signer is loaded with the first request. */
import { createHash } from 'node:crypto';
import { messageOf, ThemisError } from '../base/index.js';
import type { BucketLocation } from '../config/index.js';
import { pause, type Timers } from './clock.js';
import type { ObjectStore } from './object-store.js';
import type { RandomStream } from './random.js';
import { retryDelayMs } from './retry.js';

interface BucketDeps {
  readonly timers: Timers;
  readonly random: RandomStream;
  /** Ends all requests. */
  readonly signal: AbortSignal;
}

interface BucketRequest {
  readonly method: 'GET' | 'HEAD' | 'PUT' | 'DELETE';
  /** Relative to the bucket's URL. */
  readonly path: string;
  readonly body?: Uint8Array;
  /** A status besides 2xx that is an answer and no failure. */
  readonly accepts?: number;
}

interface BucketAnswer {
  readonly status: number;
  readonly headers: Headers;
  readonly body: Buffer;
}

const attemptsMax = 8;
/** First and longest delay between attempts, in milliseconds. */
const [retryMs, retryMsMax] = [100, 3_000];
/** Time for the answer to begin, plus a millisecond for each 64 bytes that are sent. */
const answerMs = 10_000;
const bodyMs = 120_000;
/** With 409, S3 answers the loser of two conditional writes that overlap. */
const transient: ReadonlySet<number> = new Set([408, 409, 429, 500, 502, 503, 504]);
/** Codes that S3 and its relatives send with the status 400. */
const transientCode = /<Code>(RequestTimeout|IncompleteBody|SlowDown|\w*Throttl)/;
/** The setting that a failure most likely concerns; the first match applies. */
const settings: readonly (readonly [RegExp, string])[] = [
  [/SignatureDoesNotMatch/, 'AWS_SECRET_ACCESS_KEY'],
  [/InvalidAccessKeyId/, 'AWS_ACCESS_KEY_ID'],
  [/ExpiredToken|InvalidToken/, 'AWS_SESSION_TOKEN'],
  [/RequestTimeTooSkewed/, 'the clock of this machine'],
  [/AuthorizationHeaderMalformed|answers 30\d/, 'AWS_REGION'],
  [/NoSuchBucket/, 'the bucket that the setting archive names'],
  [/answers 403/, 'the permissions of AWS_ACCESS_KEY_ID'],
  [/^(?!the server answers)/, 'the network, and AWS_ENDPOINT_URL or AWS_REGION'],
];

export class BucketObjects implements ObjectStore {
  readonly #place: BucketLocation;
  readonly #deps: BucketDeps;
  readonly #signingKeys = new Map<string, ArrayBuffer>();

  constructor(place: BucketLocation, deps: BucketDeps) {
    this.#place = place;
    this.#deps = deps;
  }

  async get(name: string): Promise<Buffer | null> {
    const { status, body } = await this.#at(name, { method: 'GET', accepts: 404 });
    return status === 404 ? null : body;
  }

  async has(name: string): Promise<boolean> {
    return (await this.#at(name, { method: 'HEAD', accepts: 404 })).status !== 404;
  }

  async create(name: string, body: Uint8Array): Promise<boolean> {
    return (await this.#at(name, { method: 'PUT', body, accepts: 412 })).status !== 412;
  }

  async remove(name: string): Promise<void> {
    await this.#at(name, { method: 'DELETE', accepts: 404 });
  }

  async list(folder: string): Promise<string[]> {
    const prefix = this.#place.prefix + (folder === '' ? '' : `${folder}/`);
    const first = `?list-type=2&delimiter=%2F&prefix=${encodeURIComponent(prefix)}`;
    const names = new Set<string>();
    for (let path = first; ; ) {
      const page = (await this.#request({ method: 'GET', path })).body.toString();
      for (const key of [...textsOf(page, 'Key'), ...textsOf(page, 'Prefix')]) {
        // A server that ignores the delimiter lists the objects of subfolders.
        const [name = ''] = key.slice(prefix.length).split('/');
        if (name !== '') names.add(name);
      }
      if (textsOf(page, 'IsTruncated')[0] !== 'true') return [...names].sort();
      const [token = ''] = textsOf(page, 'NextContinuationToken');
      const next = `${first}&continuation-token=${encodeURIComponent(token)}`;
      if (token === '' || next === path) throw failed('a list of objects has no next page');
      path = next;
    }
  }

  #at(name: string, request: Omit<BucketRequest, 'path'>): Promise<BucketAnswer> {
    const path = (this.#place.prefix + name).split('/').map(encodeURIComponent).join('/');
    return this.#request({ ...request, path });
  }

  async #request(request: BucketRequest): Promise<BucketAnswer> {
    const { timers, random, signal } = this.#deps;
    for (let attempt = 1; ; attempt++) {
      let answer = await this.#send(request).catch(reasonOf);
      if (typeof answer !== 'string' && isAnswer(answer, request)) {
        const doubt = doubtOf(answer, request);
        if (doubt === null) return answer;
        answer = `${refusalOf(answer)} ${doubt}; check the endpoint and any gateway before it`;
      }
      if (!isTransient(answer) || attempt === attemptsMax || signal.aborted) {
        const why = typeof answer === 'string' ? answer : refusalOf(answer);
        const setting = settings.find(([pattern]) => pattern.test(why))?.[1];
        throw failed(setting === undefined ? why : `${why.replace(/\.$/, '')}; check ${setting}`);
      }
      await pause(timers, retryDelayMs(random, attempt - 1, retryMs, retryMsMax));
    }
  }

  async #send({ method, path, body }: BucketRequest): Promise<BucketAnswer> {
    const { AwsV4Signer } = await import('aws4fetch');
    const { url, region, credentials } = this.#place;
    const { timers, signal } = this.#deps;
    const hash = createHash('sha256').update(body ?? '');
    const condition = method === 'PUT' ? { 'if-none-match': '*' } : {};
    const { headers } = await new AwsV4Signer({
      ...credentials,
      region,
      service: 's3',
      cache: this.#signingKeys,
      method,
      url: url + path,
      headers: { 'x-amz-content-sha256': hash.digest('hex'), ...condition },
    }).sign();
    signal.throwIfAborted();
    const ended = new AbortController();
    const end = (): void => ended.abort('no answer in time');
    signal.addEventListener('abort', end);
    let timer = timers.after(answerMs + Math.ceil((body?.length ?? 0) / 64), end);
    try {
      // A redirect would take the signed request to a host that nobody configured.
      const options = { method, headers, signal: ended.signal, redirect: 'manual' } as const;
      const response = await fetch(url + path, { ...options, body: body ?? null });
      timer.cancel();
      timer = timers.after(bodyMs, end);
      const bytes = Buffer.from(await response.arrayBuffer());
      return { status: response.status, headers: response.headers, body: bytes };
    } finally {
      timer.cancel();
      signal.removeEventListener('abort', end);
    }
  }
}

function isAnswer({ status, body }: BucketAnswer, { accepts }: BucketRequest): boolean {
  if (status >= 200 && status < 300) return true;
  return status === accepts && !body.includes('NoSuchBucket');
}

function isTransient(answer: BucketAnswer | string): boolean {
  if (typeof answer === 'string' || transient.has(answer.status)) return true;
  return transientCode.test(answer.body.toString('utf8', 0, 4_096));
}

/**
 * Why the answer is suspect despite its status, or null. A gateway may send a web page with status
 * 200, and S3 an error.
 */
function doubtOf(answer: BucketAnswer, { method, path }: BucketRequest): string | null {
  const { status, headers, body } = answer;
  // No object of an archive begins with markup.
  const start = body.toString('utf8', 0, 512).trim();
  const isPage =
    /^(<\?xml[^>]*>\s*)?<(!doctype|!--|html|head|body)/i.test(start) ||
    (method === 'HEAD' && status < 300 && /^text\/html/.test(headers.get('content-type') ?? ''));
  if (isPage) return 'with a web page';
  if (status >= 300) return null;
  if (path.startsWith('?')) {
    return body.includes('</ListBucketResult>') ? null : 'without a list of objects';
  }
  if (/^(<\?xml[^>]*>\s*)?<Error[\s>]/.test(start)) return 'with an error';
  if (method !== 'GET' && start !== '') return 'with an unexpected body';
  return method === 'DELETE' || headers.has('etag') ? null : 'without an ETag';
}

function refusalOf({ status, body }: BucketAnswer): string {
  const text = body.toString('utf8', 0, 4_096);
  const said = [...textsOf(text, 'Code'), ...textsOf(text, 'Message')].join(': ');
  return `the server answers ${status} ${said.slice(0, 200)}`.trim();
}

function reasonOf(error: unknown): string {
  return messageOf(error instanceof Error && error.cause !== undefined ? error.cause : error);
}

const entities: Readonly<Record<string, string>> = {
  amp: '&',
  lt: '<',
  gt: '>',
  quot: '"',
  apos: "'",
};

/** The contents of all elements with this name. */
function textsOf(xml: string, element: string): string[] {
  return Array.from(xml.matchAll(new RegExp(`<${element}>([^<]*)<`, 'g')), ([, text = '']) => {
    return text.replace(/&(#?)(\w+);/g, (all, isNumber: string, name: string) => {
      return isNumber ? String.fromCharCode(Number(`0${name}`)) : (entities[name] ?? all);
    });
  });
}

function failed(why: string): ThemisError {
  return new ThemisError('THEMIS_IO', why);
}
