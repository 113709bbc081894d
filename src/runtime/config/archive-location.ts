/** Where an archive is: a folder, or a bucket that the AWS_ variables lead to. */
import { resolve } from 'node:path';
import { ThemisError } from '../base/index.js';

export interface BucketLocation {
  readonly kind: 'bucket';
  readonly location: string;
  /** Of the bucket, with a `/` at its end. */
  readonly url: string;
  /** Empty, or with a `/` at its end. */
  readonly prefix: string;
  readonly region: string;
  readonly credentials: {
    readonly accessKeyId: string;
    readonly secretAccessKey: string;
    readonly sessionToken?: string;
  };
}

export type ArchiveLocation =
  | { readonly kind: 'folder'; readonly location: string }
  | BucketLocation;

export const archiveOptionNames = ['archive', 'archiveKeyFile', 'archiveRetentionSeconds'] as const;

type Variables = Readonly<Record<string, string | undefined>>;

export function isUrl(location: string): boolean {
  return /^[a-z][a-z0-9+]*:\/\//i.test(location);
}

/** Throws THEMIS_CONFIG_INVALID. */
export function archiveLocationOf(location: string, env: Variables = process.env): ArchiveLocation {
  if (!isUrl(location)) return { kind: 'folder', location: resolve(location) };
  const [, bucket, path = ''] = /^s3:\/\/([\w][\w.-]+)((?:\/[\w.=@-]+)*)\/?$/.exec(location) ?? [];
  if (bucket === undefined || /\/\.\.?(\/|$)/.test(path)) {
    const advice = 'give a folder, or s3://bucket/prefix in letters, digits and _ . = @ -';
    throw invalid(`archive is ${JSON.stringify(location)}; ${advice}.`);
  }
  const first = (...names: string[]) => names.map((name) => env[name]).find(Boolean);
  const [accessKeyId, secretAccessKey] = [
    first('AWS_ACCESS_KEY_ID'),
    first('AWS_SECRET_ACCESS_KEY'),
  ];
  if (accessKeyId === undefined || secretAccessKey === undefined) {
    throw invalid(`${location} needs the variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.`);
  }
  const region = first('AWS_REGION', 'AWS_DEFAULT_REGION') ?? 'us-east-1';
  if (!/^[\w-]+$/.test(region)) throw invalid(`AWS_REGION is ${JSON.stringify(region)}.`);
  const sessionToken = first('AWS_SESSION_TOKEN');
  return {
    kind: 'bucket',
    location: `s3://${bucket}${path}`,
    url: urlOf(bucket, region, first('AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL')),
    prefix: path === '' ? '' : `${path.slice(1)}/`,
    region,
    credentials: { accessKeyId, secretAccessKey, ...(sessionToken ? { sessionToken } : {}) },
  };
}

function urlOf(bucket: string, region: string, endpoint: string | undefined): string {
  if (endpoint === undefined) {
    const host = `s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`;
    // The server's certificate does not cover a bucket with a dot.
    return bucket.includes('.') ? `https://${host}/${bucket}/` : `https://${bucket}.${host}/`;
  }
  if (/^https?:\/\/[^@?#]+$/.test(endpoint) && URL.canParse(endpoint)) {
    return `${endpoint.replace(/\/+$/, '')}/${bucket}/`;
  }
  throw invalid('AWS_ENDPOINT_URL must be http://host:port or https://host, without a password.');
}

function invalid(message: string): ThemisError {
  return new ThemisError('THEMIS_CONFIG_INVALID', message);
}
