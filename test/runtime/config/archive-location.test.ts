/** How the variables lead to a bucket. Nothing here connects. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { archiveLocationOf, type BucketLocation } from '../../../src/runtime/config/index.ts';

type Env = Record<string, string>;
const bucket = (env: Env, location = 's3://b1/x') => {
  return archiveLocationOf(location, env) as BucketLocation;
};

test('the URL of a bucket', () => {
  const hosted = { AWS_S3_FORCE_PATH_STYLE: 'false' };
  const rows: [string, Env, string][] = [
    ['s3://b1/x/y/', { AWS_REGION: 'r' }, 'https://b1.s3.r.amazonaws.com/x/y/'],
    ['s3://b1', { AWS_DEFAULT_REGION: 'cn-1' }, 'https://b1.s3.cn-1.amazonaws.com.cn/'],
    ['s3://b.1', {}, 'https://s3.us-east-1.amazonaws.com/b.1/'],
    ['s3://b1', { AWS_S3_FORCE_PATH_STYLE: 'true' }, 'https://s3.us-east-1.amazonaws.com/b1/'],
    ['s3://b1/x', { AWS_ENDPOINT_URL: 'http://[::1]:9/' }, 'http://[::1]:9/b1/x/'],
    ['s3://b1/x', { AWS_ENDPOINT_URL: 'https://s3.test:9', ...hosted }, 'https://b1.s3.test:9/x/'],
  ];
  for (const [location, env, url] of rows) {
    const place = bucket(env, location);
    assert.is(place.urlIn(place.region) + place.prefix, url);
  }
  assert.is(bucket({}).urlIn('eu-1'), 'https://b1.s3.eu-1.amazonaws.com/');
  for (const location of ['s3://', 's3://b1/../x', 's3://b1/a b', 's3://b1//x']) {
    assert.throws(() => bucket({}, location), /s3:\/\/bucket\/prefix/, location);
  }
});

test('a variable that cannot work is refused by its name', () => {
  const rows: Env[] = [
    { AWS_ACCESS_KEY_ID: 'id' },
    { AWS_REGION: 'a.b/' },
    { AWS_ENDPOINT_URL: 'https://user:word@s3.test' },
    { AWS_S3_FORCE_PATH_STYLE: 'maybe' },
    { AWS_S3_FORCE_PATH_STYLE: 'false', AWS_ENDPOINT_URL: 'http://127.0.0.1:9' },
    { AWS_SERVER_SIDE_ENCRYPTION: 'sse-c' },
    { AWS_SSE_KMS_KEY_ID: 'key', AWS_SERVER_SIDE_ENCRYPTION: 'AES256' },
    { HTTPS_PROXY: 'socks5://proxy.test' },
  ];
  for (const env of rows) assert.throws(() => bucket(env), new RegExp(`${Object.keys(env)[0]}`));
});

test('loopback and the hosts of NO_PROXY are reached directly', () => {
  const NO_PROXY = 'corp.test, .inner.test,*.wild.test,port.test:9000,10.0.0.0/8,[fd00::1],1/99';
  const place = bucket({ HTTPS_PROXY: 'proxy.test:3128', NO_PROXY });
  const direct = ['localhost', '127.0.0.2', '::1', 'corp.test', 'a.corp.test', 'a.inner.test'];
  for (const host of [...direct, 'a.wild.test', '10.1.2.3', 'fd00::1']) {
    assert.is(place.proxyFor(host, 443), null, host);
  }
  assert.is(place.proxyFor('port.test', 9000), null);
  for (const host of ['port.test', 'xcorp.test', '11.1.2.3', 'fd00::2']) {
    assert.is(place.proxyFor(host, 443)?.href, 'http://proxy.test:3128/', host);
  }
  assert.is(bucket({ https_proxy: 'socks5://p', no_proxy: '*' }).proxyFor('a.test', 443), null);
});

test('keys stay when a program deletes its variables', () => {
  const env: Env = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'secret' };
  const place = bucket(env);
  delete env['AWS_SECRET_ACCESS_KEY'];
  assert.is(place.keys()?.secretAccessKey, 'secret');
});

test.run();
