/**
 * Where an etcd cluster is, and how to log in:
 *
 *   etcds:e1:2379,e2:2379/themis?ca=/tls/ca.crt&cert=/tls/tls.crt&key=/tls/tls.key
 *   etcd:e1:2379/themis?user=themis&passwordFile=/run/secrets/etcd
 *
 * Secrets are in files, because the address appears in messages and in a node's settings.
 */
import { createSecureContext, type SecureContext } from 'node:tls';
import { decodeFileText, messageOf, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { type BackgroundFiles, transientFailure } from '../../runtime/io/index.ts';
import { isReachable } from './endpoint.ts';

const parameterNames = ['user', 'passwordFile', 'ca', 'cert', 'key'] as const;
type EtcdParameters = Partial<Record<(typeof parameterNames)[number], string>>;

export interface EtcdAddress extends Readonly<EtcdParameters> {
  /** Such as `http://127.0.0.1:2379`. */
  readonly hosts: readonly string[];
  /** Each node is listed under the key `<prefix>/<address>`. */
  readonly prefix: string;
}

export interface EtcdSecrets {
  readonly login: { readonly name: string; readonly password: string } | null;
  /** If undefined, TLS uses the system's CAs and no client certificate. */
  readonly secureContext: SecureContext | undefined;
}

/** Null for a source of another form. Throws THEMIS_CONFIG_INVALID for wrong parameters. */
export function etcdAddressOf(source: string): EtcdAddress | null {
  if (/^etcds?:[^?]*@[^/?]*:\d+[,/]/.test(source)) {
    throw invalid('takes no user before its host; append ?user=NAME&passwordFile=FILE');
  }
  const [, secure, hosts = '', prefix = '', query] =
    /^etcd(s?):([^/?]+)(\/[^?]*[^/?])(?:\?(.*))?$/.exec(source) ?? [];
  const addresses = hosts.split(',');
  if (!addresses.every(isReachable)) return null;
  const parameters = query === undefined ? {} : parametersIn(query);
  if (secure !== 's' && (parameters.ca ?? parameters.cert) !== undefined) {
    throw invalid('has certificates, so it must begin with etcds:');
  }
  const scheme = secure === 's' ? 'https' : 'http';
  return { hosts: addresses.map((address) => `${scheme}://${address}`), prefix, ...parameters };
}

function parametersIn(query: string): EtcdParameters {
  const parameters: EtcdParameters = {};
  for (const pair of query.split('&')) {
    const [, given, value] = /^(\w+)=(.+)$/.exec(pair) ?? [];
    const name = parameterNames.find((one) => one === given);
    if (name === undefined || value === undefined || name in parameters) {
      throw invalid(
        `takes these parameters, each once as name=value: ${parameterNames.join(', ')}`,
      );
    }
    parameters[name] = value;
  }
  for (const [one, other] of [
    ['user', 'passwordFile'],
    ['cert', 'key'],
  ] as const) {
    if (one in parameters === other in parameters) continue;
    throw invalid(`needs both ${one} and ${other}, or neither`);
  }
  return parameters;
}

/** Throws THEMIS_CONFIG_INVALID for a file that cannot be used. */
export async function readEtcdSecrets(
  address: EtcdAddress,
  files: BackgroundFiles,
): Promise<EtcdSecrets> {
  const paths = [address.passwordFile, address.ca, address.cert, address.key];
  const [password = '', ca, cert, key] = await Promise.all(
    paths.map((path) => path && textOf(files, path, path === address.passwordFile)),
  );
  const { user: name } = address;
  const login = name === undefined ? null : { name, password: password.replace(/\r?\n$/, '') };
  if (ca === undefined && cert === undefined) return { login, secureContext: undefined };
  // Check here: TLS would silently ignore an unreadable CA or an empty file.
  const texts = [ca, cert, key];
  const wrong = texts.findIndex((text) => text?.includes('-----BEGIN ') === false);
  if (wrong >= 0) throw invalid(`names ${paths[wrong + 1]}, which is not in PEM`);
  try {
    // As in `ca.crt`, an issuing CA is trusted without its root.
    const options = { ca, cert, key, allowPartialTrustChain: ca !== undefined };
    return { login, secureContext: createSecureContext(options) };
  } catch (error) {
    throw invalid(`names a cert and key that TLS refuses (${messageOf(error)})`, error);
  }
}

async function textOf(
  files: BackgroundFiles,
  path: string,
  isOfPassword: boolean,
): Promise<string> {
  const bytes = await files.read(path, limits.certificateFileBytesMax).catch((error: unknown) => {
    const why = `names ${path}, which cannot be read (${messageOf(error)})`;
    throw transientFailure(`Reading ${path}`, error) ?? invalid(why, error);
  });
  if (bytes !== null) return decodeFileText(bytes);
  // The path may be the password itself.
  throw invalid(`names ${isOfPassword ? 'a passwordFile' : path}, which does not exist`);
}

function invalid(why: string, cause?: unknown): ThemisError {
  return new ThemisError('THEMIS_CONFIG_INVALID', `The address of etcd ${why}.`, cause);
}
