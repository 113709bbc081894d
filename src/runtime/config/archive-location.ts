/** Where an archive is: a folder, or a bucket that the AWS_ variables lead to. */
import { resolve } from 'node:path';
import { invalid } from '../base/index.ts';
import { proxyFor, type Variables } from './proxy-variables.ts';

export interface BucketKeys {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string | undefined;
}

export interface BucketLocation {
  readonly kind: 'bucket';
  readonly location: string;
  /** Empty, or with a `/` at its end. */
  readonly prefix: string;
  /** The region that is tried first. */
  readonly region: string;
  /** Sent with each write, for encryption by the server. */
  readonly writeHeaders: Readonly<Record<string, string>>;
  /** A PEM file that replaces the trusted authorities. */
  readonly authoritiesFile: string | null;
  /** The bucket's URL, with a `/` at its end. */
  urlIn(region: string): string;
  /** The proxy for HTTPS to a host. Throws THEMIS_CONFIG_INVALID. */
  proxyFor(host: string, port: number): URL | null;
  /** The newest keys that the variables have had; null if credentials come from elsewhere. */
  keys(): BucketKeys | null;
}

export type ArchiveLocation =
  { readonly kind: 'folder'; readonly location: string } | BucketLocation;

export const archiveOptionNames = ['archive', 'archiveKeyFile', 'archiveRetentionSeconds'] as const;

export function isUrl(location: string): boolean {
  return /^[a-z][a-z0-9+]*:\/\//i.test(location);
}

/** A region becomes a part of a host name. */
export function isRegion(region: string): boolean {
  return /^[\w-]+$/.test(region);
}

/** Throws THEMIS_CONFIG_INVALID. */
export function archiveLocationOf(location: string, env: Variables = process.env): ArchiveLocation {
  if (!isUrl(location)) return { kind: 'folder', location: resolve(location) };
  const [, bucket, path = ''] = /^s3:\/\/([\w][\w.-]+)((?:\/[\w.=@-]+)*)\/?$/.exec(location) ?? [];
  if (bucket === undefined && location.includes('@')) {
    const advice =
      'give s3://bucket/prefix, and keys in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY';
    throw invalid(`archive is an invalid URL, or one with a login; ${advice}.`);
  }
  if (bucket === undefined || /\/\.\.?(\/|$)/.test(path)) {
    const advice = 'give a folder, or s3://bucket/prefix in letters, digits and _ . = @ -';
    throw invalid(`archive is ${JSON.stringify(location)}; ${advice}.`);
  }
  let keys = keysIn(env);
  if (keys === null && (env['AWS_ACCESS_KEY_ID'] || env['AWS_SECRET_ACCESS_KEY'])) {
    throw invalid(
      `${location} needs both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or neither.`,
    );
  }
  const region = env['AWS_REGION'] || env['AWS_DEFAULT_REGION'] || 'us-east-1';
  if (!isRegion(region)) throw invalid(`AWS_REGION is ${JSON.stringify(region)}.`);
  // A program may change the variables for its next store.
  const start = { ...env };
  const url = new URL(bucketUrl(bucket, region, start));
  if (url.protocol === 'https:') proxyFor(url.hostname, Number(url.port || 443), start);
  return {
    kind: 'bucket',
    location: `s3://${bucket}${path}`,
    prefix: path === '' ? '' : `${path.slice(1)}/`,
    region,
    writeHeaders: encryptionHeaders(env),
    authoritiesFile: env['AWS_CA_BUNDLE'] ? resolve(env['AWS_CA_BUNDLE']) : null,
    urlIn: (other) => bucketUrl(bucket, other, start),
    proxyFor: (host, port) => proxyFor(host, port, start),
    keys: () => {
      keys = keysIn(env) ?? keys;
      return keys;
    },
  };
}

function keysIn(env: Variables): BucketKeys | null {
  const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = env;
  if (!accessKeyId || !secretAccessKey) return null;
  return { accessKeyId, secretAccessKey, sessionToken: env['AWS_SESSION_TOKEN'] || undefined };
}

function bucketUrl(bucket: string, region: string, env: Variables): string {
  const endpoint = env['AWS_ENDPOINT_URL_S3'] || env['AWS_ENDPOINT_URL'];
  const base = endpoint || `https://s3.${region}.amazonaws.com${/^cn-/.test(region) ? '.cn' : ''}`;
  if (!/^https?:\/\/[^@?#]+$/.test(base) || !URL.canParse(base)) {
    throw invalid('AWS_ENDPOINT_URL must be http://host:port or https://host, without a password.');
  }
  // Amazon's certificate does not cover a bucket with a dot.
  const usual = String(Boolean(endpoint) || bucket.includes('.'));
  const isInPath = (env['AWS_S3_FORCE_PATH_STYLE'] || usual).toLowerCase();
  const root = base.replace(/\/*$/, '/');
  if (isInPath === 'true') return `${root}${bucket}/`;
  const hosted = root.replace('://', `://${bucket}.`);
  if (isInPath === 'false' && URL.canParse(hosted)) return hosted;
  throw invalid('AWS_S3_FORCE_PATH_STYLE must be true, or false for an endpoint with a host name.');
}

function encryptionHeaders(env: Variables): Record<string, string> {
  const { AWS_SERVER_SIDE_ENCRYPTION: method, AWS_SSE_KMS_KEY_ID: key } = env;
  const header = 'x-amz-server-side-encryption';
  if (method && !['AES256', 'aws:kms', 'aws:kms:dsse'].includes(method)) {
    const advice =
      'give AES256, aws:kms or aws:kms:dsse. For a key of your own, use archiveKeyFile';
    throw invalid(`AWS_SERVER_SIDE_ENCRYPTION is ${JSON.stringify(method)}; ${advice}.`);
  }
  if (!key) return method ? { [header]: method } : {};
  if (method === 'AES256' || !/^[!-~]+$/.test(key)) {
    throw invalid('AWS_SSE_KMS_KEY_ID must be the id, ARN or alias of a key, and needs aws:kms.');
  }
  return { [header]: method || 'aws:kms', [`${header}-aws-kms-key-id`]: key };
}
