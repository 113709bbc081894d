/** Arguments and flags that several commands share. */
import { limits } from '../../../runtime/config/index.ts';
import type { CliArgument } from './command.ts';
import { textEncodings } from './encoding.ts';
import type { Flag } from './flag.ts';

export const keyArgument: CliArgument = {
  name: 'key',
  description: 'the key (see --key-encoding)',
};

export const keyEncodingFlag: Flag = {
  key: 'keyEncoding',
  kind: 'choice',
  choices: textEncodings,
  default: 'utf8',
  description: 'how keys are written on the command line',
};

export function encodingFlag(description: string): Flag {
  return { ...keyEncodingFlag, key: 'encoding', description };
}

export function ttlFlag(description: string): Flag {
  const range = { min: 1, max: limits.ttlMsMax };
  return { key: 'ttlMs', kind: 'number', placeholder: 'ms', ...range, description };
}

export function limitFlag(description: string, fallback: number): Flag {
  return { key: 'limit', kind: 'number', min: 1, max: 1_000_000, default: fallback, description };
}

export const sublevelFlag: Flag = {
  key: 'sublevel',
  kind: 'text',
  placeholder: 'name',
  description: 'act as a program with this option sublevel',
};

/** Flags that select keys; see key-range.ts. */
export const rangeFlags: readonly Flag[] = [
  { key: 'prefix', kind: 'text', placeholder: 'text', description: 'keys that begin so' },
  { key: 'gte', kind: 'text', placeholder: 'key', description: 'from this key on' },
  { key: 'lt', kind: 'text', placeholder: 'key', description: 'up to but without this key' },
  {
    key: 'limit',
    kind: 'number',
    min: 0,
    description: 'at most so many entries',
  },
  { key: 'reverse', kind: 'switch', description: 'from the last key to the first' },
];

export const certsFlag: Flag = {
  key: 'certs',
  kind: 'text',
  placeholder: 'folder',
  default: './certs',
  description: 'the folder of certificates',
};

export const insecureFlag: Flag = {
  key: 'insecure',
  kind: 'switch',
  description: 'without encryption, on loopback addresses only',
};

/** How the nodes of a cluster are reached. */
export const connectionFlags: readonly Flag[] = [
  {
    key: 'endpoints',
    kind: 'list',
    placeholder: 'host:port,...',
    description: 'nodes of a cluster, in place of --dir; one that answers is enough',
  },
  {
    key: 'certs',
    kind: 'text',
    placeholder: 'folder',
    description: 'ca.crt, client.crt and client.key, for mutual TLS',
  },
  insecureFlag,
];

export const forceFlag: Flag = {
  key: 'force',
  kind: 'switch',
  description: 'also when values may be lost by it',
};

export function secondsFlag(description: string, fallback?: number): Flag {
  const base = { key: 'seconds', kind: 'number', isWhole: false } as const;
  const range = { min: 0.1, max: 86_400 };
  const flag: Flag = { ...base, ...range, description };
  return fallback === undefined ? flag : { ...flag, default: fallback };
}
