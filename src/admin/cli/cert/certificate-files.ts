/** The files of a folder of certificates, as `themis cert` writes them. */
import { X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { must, ThemisError } from '../../../base/index.js';
import type { FileSystem } from '../../../io/index.js';
import { identityOf } from '../../../security/index.js';
import { absolute } from '../common/absolute.js';
import type { CommandContext } from '../common/command.js';
import { readWholeFile } from '../common/read-file.js';
import { writeText } from '../object/target-file.js';
import type { Issued } from './issue-certificate.js';

export const revokedHeader =
  '# Serial numbers of certificates that are refused, one a line, in hexadecimal.\n';

export function certsFolder(context: CommandContext): string {
  return absolute(context, must(context.settings.text('certs'), '--certs has a default'));
}

/** Writes all files or, when one exists and `--overwrite` was not given, none. */
export function writeFiles(
  context: CommandContext,
  folder: string,
  texts: Readonly<Record<string, string>>,
): void {
  const { fileSystem } = context.environment;
  const paths = Object.keys(texts).map((name) => join(folder, name));
  const taken = paths.find((path) => fileSystem.stat(path) !== null);
  if (taken !== undefined && !context.settings.isOn('overwrite')) {
    throw new ThemisError('THEMIS_USAGE', `${taken} exists; --overwrite replaces it`);
  }
  if (fileSystem.stat(folder) === null) fileSystem.makeDirectory(folder);
  for (const [name, text] of Object.entries(texts)) {
    writeText(fileSystem, join(folder, name), text);
  }
}

export function readText(fileSystem: FileSystem, path: string): string | null {
  return fileSystem.stat(path) === null ? null : readWholeFile(fileSystem, path).toString();
}

/** Throws THEMIS_USAGE when the folder has no CA with its key. */
export function readAuthority(fileSystem: FileSystem, folder: string): Issued {
  const certificate = readText(fileSystem, join(folder, 'ca.crt'));
  const key = readText(fileSystem, join(folder, 'ca.key'));
  if (certificate !== null && key !== null) return { certificate, key };
  const missing = join(folder, certificate === null ? 'ca.crt' : 'ca.key');
  throw new ThemisError('THEMIS_USAGE', `${missing} is missing; "themis cert init" makes a CA`);
}

/** The cluster of `--cluster`, or else that of the certificates in the folder. */
export function clusterOf({ settings, environment }: CommandContext, folder: string): string {
  const given = must(settings.text('cluster'), '--cluster has a default');
  if (settings.source('cluster') !== 'default') return given;
  for (const name of ['node.crt', 'client.crt']) {
    const text = readText(environment.fileSystem, join(folder, name));
    const identity = text === null ? null : identityOf(new X509Certificate(text));
    if (identity !== null) return identity.cluster;
  }
  return given;
}
