/** Unary gRPC calls from h2load: a put or a get of one key, with the messages of Themis and etcd. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';

export type UnaryCall = 'put' | 'get';

export interface UnaryLoad {
  /** `http://host:port/service/method` */
  readonly url: string;
  readonly call: UnaryCall;
  /** For files; removed by the caller. */
  readonly folder: string;
  readonly inFlight: number;
  readonly valueBytes: number;
  readonly calls: number;
  /** Calls arrive at this rate, as far as `inFlight` lets them; absent: as answers come. */
  readonly perSecond?: number | undefined;
}

/** Calls at once on one connection. */
const streamsMax = 100;
export const loadedKey = 'key:0001';

export function hasLoadGenerator(): boolean {
  return spawnSync('h2load', ['--version']).status === 0;
}

/** Start and duration of each call with the status 200, in microseconds, and all bytes received. */
export async function loadUnary(load: UnaryLoad) {
  const { url, folder, inFlight, perSecond } = load;
  const [body, log] = [path.join(folder, 'request'), path.join(folder, 'calls')];
  const value = load.call === 'put' ? 'a'.repeat(load.valueBytes) : undefined;
  fs.writeFileSync(body, grpcMessageOf(loadedKey, value));
  fs.rmSync(log, { force: true });
  const connections = Math.ceil(inFlight / streamsMax);
  const words = [
    ...['-n', `${load.calls}`, '-c', `${connections}`],
    ...['-m', `${Math.ceil(inFlight / connections)}`, '-d', body, `--log-file=${log}`],
    ...(perSecond === undefined ? [] : [`--rps=${perSecond / connections}`]),
    ...['-H', 'content-type: application/grpc', '-H', 'te: trailers', url],
  ];
  const generator = spawn('h2load', words, { stdio: ['ignore', 'pipe', 'ignore'] });
  let output = '';
  generator.stdout.on('data', (text) => {
    output += text;
  });
  await once(generator, 'close');
  const rows = fs.readFileSync(log, 'latin1').trim().split('\n');
  const calls = rows.flatMap((row) => {
    const [startUs = 0, status, durationUs = 0] = row.split('\t').map(Number);
    return status === 200 ? [{ startUs, durationUs }] : [];
  });
  return { calls, bytes: Number(/\((\d+)\) data/.exec(output)?.[1] ?? 0) };
}

/** Key (field 1) and value (field 2) of both protocols, in ASCII, with gRPC's prefix. */
export function grpcMessageOf(key: string, value?: string): Buffer {
  const field = (tag: string, text: string): string => {
    let [head, rest] = [tag, text.length];
    for (; rest > 0x7f; rest >>>= 7) head += String.fromCharCode((rest & 0x7f) | 0x80);
    return `${head}${String.fromCharCode(rest)}${text}`;
  };
  const fields = field('\x0a', key) + (value === undefined ? '' : field('\x12', value));
  const message = Buffer.from(`\0\0\0\0\0${fields}`, 'latin1');
  message.writeUInt32BE(fields.length, 1);
  return message;
}
