/** The files of a folder of certificates, as `themis cert` writes them. */
import type { X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { certificatesIn, identityOf } from '../../../network/security/index.ts';
import { decodeFileText, must, usageError } from '../../../runtime/base/index.ts';
import type { FileSystem } from '../../../runtime/io/index.ts';
import { absolute, type CliContext } from '../common/command.ts';
import { readWholeFile } from '../common/read-file.ts';
import { writeText } from '../object/target-file.ts';

export const revokedHeader =
  '# Serial numbers of certificates that are refused, one a line, in hexadecimal.\n';

export function certsFolder(context: CliContext): string {
  const { settings, terminal } = context;
  const folder = absolute(context, must(settings.text('certs'), '--certs has a default'));
  if (settings.source('dir') === 'flag' && settings.source('certs') === 'default') {
    terminal.note(`note: --dir names a store; certificates are in --certs, which is ${folder}\n`);
  }
  return folder;
}

/** Throws THEMIS_USAGE if one of the files exists and `--overwrite` was not given. */
export function checkAbsent(context: CliContext, folder: string, names: readonly string[]): void {
  const paths = names.map((name) => join(folder, name));
  const taken = paths.find((path) => context.environment.fileSystem.stat(path) !== null);
  if (taken === undefined || context.settings.isOn('overwrite')) return;
  throw usageError(`${taken} exists; --overwrite replaces it`);
}

export function writeFiles(
  fileSystem: FileSystem,
  folder: string,
  texts: Readonly<Record<string, string>>,
): void {
  if (fileSystem.stat(folder) === null) fileSystem.makeDirectory(folder);
  for (const [name, text] of Object.entries(texts)) {
    writeText(fileSystem, join(folder, name), text);
  }
}

export function readText(fileSystem: FileSystem, path: string): string | null {
  return fileSystem.stat(path) === null ? null : decodeFileText(readWholeFile(fileSystem, path));
}

/** Appends lines to the text, each ending with a line break. */
export function withLines(text: string, lines: readonly string[]): string {
  if (lines.length === 0) return text;
  return `${text}${text === '' || text.endsWith('\n') ? '' : '\n'}${lines.join('')}`;
}

/** A missing file has no certificates. */
export function readCertificates(fileSystem: FileSystem, path: string): X509Certificate[] {
  const text = readText(fileSystem, path);
  return text === null ? [] : certificatesIn({ path, text });
}

export const holderFiles = ['node.crt', 'client.crt', 'tls.crt'];

/** The cluster of `--cluster`, or else that of the first certificate in the folders. */
export function clusterOf(
  { settings, environment }: CliContext,
  folders: readonly string[],
): string {
  const given = must(settings.text('cluster'), '--cluster has a default');
  if (settings.source('cluster') !== 'default') return given;
  for (const path of folders.flatMap((folder) => holderFiles.map((name) => join(folder, name)))) {
    const [first] = readCertificates(environment.fileSystem, path);
    const identity = first === undefined ? null : identityOf(first);
    if (identity !== null) return identity.cluster;
  }
  return given;
}
