/** Objects in an S3 bucket. The signer is loaded with the first request. */
import { createHash } from 'node:crypto';
import { ThemisError } from '../../base/index.ts';
import { type BucketKeys, type BucketLocation, isRegion } from '../../config/index.ts';
import { pause, type Timers } from '../time/clock.ts';
import type { RandomStream } from '../time/random.ts';
import { retryDelayMs } from '../time/retry.ts';
import { BucketCredentials } from './bucket-credentials.ts';
import { BucketLink, isTrustFailure, type LinkAnswer, reasonOf } from './bucket-link.ts';
import type { ObjectStore } from './object-store.ts';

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

/** The settings of one attempt. A refusal of the server may correct each of them. */
interface RequestTerms {
  readonly keys: BucketKeys;
  readonly region: string;
  /** Object Lock demands it. Other buckets are spared the time of a second hash. */
  readonly sendsMd5: boolean;
}

const attemptsMax = 8;
/** First and longest delay between attempts, in milliseconds. */
const [retryMs, retryMsMax] = [100, 3_000];
/** Signing keys change with the day and the credentials. */
const signingKeysMax = 4;
/** With 409, S3 answers the loser of two conditional writes that overlap. */
const transient: ReadonlySet<number> = new Set([408, 409, 429, 500, 502, 503, 504]);
/** Codes that S3 and its relatives send with the status 400. */
const transientCode = /<Code>(RequestTimeout|IncompleteBody|SlowDown|\w*Throttl)/;
const refusedKeys =
  /SignatureDoesNotMatch|InvalidAccessKeyId|ExpiredToken|InvalidToken|TokenRefreshRequired/;
/** The remedy for `<method> <failure>`; the first match applies. */
const remedies: readonly (readonly [RegExp, string])[] = [
  [/SignatureDoesNotMatch/, 'check AWS_SECRET_ACCESS_KEY, or the profile'],
  [/InvalidAccessKeyId/, 'check AWS_ACCESS_KEY_ID, or the profile'],
  [refusedKeys, 'check AWS_SESSION_TOKEN, or the profile or role'],
  [/RequestTimeTooSkewed/, 'check the clock of this machine'],
  [/PathStyle|VirtualHost|virtual.host|SecondLevelDomain/i, 'set AWS_S3_FORCE_PATH_STYLE=false'],
  [/AuthorizationHeaderMalformed|Region|answers 30\d/, 'check AWS_REGION and AWS_ENDPOINT_URL'],
  [/NoSuchBucket/, 'check the bucket that the setting archive names'],
  [/NoSuchKey/, 'give AWS_ENDPOINT_URL without the name of the bucket'],
  [/InvalidObjectState/, 'keep the archive in a storage class that can be read at once'],
  [/KMS|kms:/, 'check AWS_SSE_KMS_KEY_ID, and allow kms:GenerateDataKey and kms:Decrypt'],
  [/^PUT .* answers 501/, 'an archive needs a server that supports "If-None-Match: *"'],
  [
    /^PUT .* answers 403/,
    'check the permissions for s3:PutObject, and AWS_SERVER_SIDE_ENCRYPTION if a policy demands it',
  ],
  [/^DELETE .* answers 403/, 'check the permissions for s3:DeleteObject'],
  [/answers 403/, 'check the permissions for s3:GetObject and s3:ListBucket'],
  [/altnames/, 'check AWS_ENDPOINT_URL and AWS_S3_FORCE_PATH_STYLE'],
  [/certificate/, "set AWS_CA_BUNDLE to a file with the server's authority"],
  [/the proxy/, 'check HTTPS_PROXY and NO_PROXY'],
  [
    /^\w+ (?!the server answers)/,
    'check the network, HTTPS_PROXY, AWS_ENDPOINT_URL and AWS_REGION',
  ],
];

export class BucketObjects implements ObjectStore {
  readonly #place: BucketLocation;
  readonly #deps: BucketDeps;
  readonly #signingKeys = new Map<string, ArrayBuffer>();
  readonly #link: BucketLink;
  readonly #credentials: BucketCredentials;
  #region: string;
  #sendsMd5 = false;

  constructor(place: BucketLocation, deps: BucketDeps) {
    this.#place = place;
    this.#deps = deps;
    this.#link = new BucketLink(place, deps.timers, deps.signal);
    this.#credentials = new BucketCredentials(place, deps.timers, this.#link.secureAgent);
    this.#region = place.region;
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
    for (let path = first; ;) {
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

  #at(name: string, request: Omit<BucketRequest, 'path'>): Promise<LinkAnswer> {
    const path = (this.#place.prefix + name).split('/').map(encodeURIComponent).join('/');
    return this.#request({ ...request, path });
  }

  async #request(request: BucketRequest): Promise<LinkAnswer> {
    const { timers, random, signal } = this.#deps;
    for (let attempt = 1, mayRenew = true; ; attempt++) {
      signal.throwIfAborted();
      const keys = await this.#credentials.get();
      const terms = { keys, region: this.#region, sendsMd5: this.#sendsMd5 };
      let answer = await this.#send(request, terms, attempt).catch((error: unknown) => {
        if (isTrustFailure(error)) throw failure(request, reasonOf(error));
        return reasonOf(error);
      });
      if (typeof answer !== 'string' && isAnswer(answer, request)) {
        const doubt = doubtOf(answer, request);
        if (doubt === null) return answer;
        answer = `${refusalOf(answer)} ${doubt}; check the endpoint and any gateway before it`;
      }
      if (attempt === attemptsMax || signal.aborted) throw failure(request, answer);
      if (typeof answer === 'string' || isTransient(answer)) {
        await pause(timers, retryDelayMs(random, attempt - 1, retryMs, retryMsMax));
      } else if (!this.#adopts(answer, terms)) {
        // A role gives other keys each time, so a request asks for them only once.
        const isRenewed = mayRenew && refusesKeys(answer) && (await this.#credentials.renew(keys));
        if (!isRenewed) throw failure(request, answer);
        mayRenew = false;
      }
    }
  }

  /** Takes the region or the checksum that a refusal asks for; false if it asks for neither. */
  #adopts({ status, headers, body }: LinkAnswer, sent: RequestTerms): boolean {
    if (![301, 307, 400].includes(status)) return false;
    const text = body.toString('utf8', 0, 4_096);
    const region = String(headers['x-amz-bucket-region'] ?? textsOf(text, 'Region')[0] ?? '');
    if (isRegion(region) && region !== sent.region) this.#region = region;
    else if (/Content-?MD5/i.test(text) && !sent.sendsMd5) this.#sendsMd5 = true;
    else return false;
    return true;
  }

  async #send(request: BucketRequest, terms: RequestTerms, attempt: number): Promise<LinkAnswer> {
    const { AwsV4Signer } = await import('aws4fetch');
    const { method, path, body } = request;
    const { keys, region, sendsMd5 } = terms;
    const hash = (name: string) => createHash(name).update(body ?? '');
    const own: Record<string, string> = { 'x-amz-content-sha256': hash('sha256').digest('hex') };
    if (method === 'PUT') Object.assign(own, { 'if-none-match': '*' }, this.#place.writeHeaders);
    if (method === 'PUT' && sendsMd5) own['content-md5'] = hash('md5').digest('base64');
    if (this.#signingKeys.size > signingKeysMax) this.#signingKeys.clear();
    const url = this.#place.urlIn(region) + path;
    const signed = await new AwsV4Signer({
      accessKeyId: keys.accessKeyId,
      secretAccessKey: keys.secretAccessKey,
      sessionToken: keys.sessionToken ?? '',
      region,
      service: 's3',
      cache: this.#signingKeys,
      method,
      url,
      headers: own,
    }).sign();
    const headers = Object.fromEntries(signed.headers);
    return this.#link.send({ method, url, headers, body, attempt });
  }
}

function isAnswer({ status, body }: LinkAnswer, { accepts }: BucketRequest): boolean {
  if (status >= 200 && status < 300) return true;
  return status === accepts && !body.includes('NoSuchBucket');
}

function isTransient({ status, body }: LinkAnswer): boolean {
  return transient.has(status) || transientCode.test(body.toString('utf8', 0, 4_096));
}

/** The answer to HEAD has no body that names the reason. */
function refusesKeys({ status, body }: LinkAnswer): boolean {
  if (status === 401 || ([400, 403].includes(status) && body.length === 0)) return true;
  return refusedKeys.test(body.toString('utf8', 0, 4_096));
}

/**
 * Why the answer is suspect despite its status, or null. A gateway may send a web page with status
 * 200, and S3 an error.
 */
function doubtOf(answer: LinkAnswer, { method, path }: BucketRequest): string | null {
  const { status, headers, body } = answer;
  // No object of an archive begins with markup.
  const start = body.toString('utf8', 0, 512).trim();
  const isPage =
    /^(<\?xml[^>]*>\s*)?<(!doctype|!--|html|head|body)/i.test(start) ||
    (method === 'HEAD' && status < 300 && /^text\/html/.test(headers['content-type'] ?? ''));
  if (isPage) return 'with a web page';
  if (status >= 300) return null;
  if (path.startsWith('?')) {
    return body.includes('</ListBucketResult>') ? null : 'without a list of objects';
  }
  if (/^(<\?xml[^>]*>\s*)?<Error[\s>]/.test(start)) return 'with an error';
  if (method !== 'GET' && start !== '') return 'with an unexpected body';
  return method === 'DELETE' || 'etag' in headers ? null : 'without an ETag';
}

function refusalOf({ status, body }: LinkAnswer): string {
  const text = body.toString('utf8', 0, 4_096);
  const said = [...textsOf(text, 'Code'), ...textsOf(text, 'Message')].join(': ');
  return `the server answers ${status} ${said.slice(0, 200)}`.trim();
}

function failure({ method }: BucketRequest, answer: LinkAnswer | string): ThemisError {
  const why = typeof answer === 'string' ? answer : refusalOf(answer);
  const remedy = remedies.find(([pattern]) => pattern.test(`${method} ${why}`))?.[1];
  return failed(remedy === undefined ? why : `${why.replace(/\.$/, '')}; ${remedy}`);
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
