/** themis cert show: describes the certificates of a folder. */
import { join } from 'node:path';
import {
  CertificateFolder,
  type HolderKind,
  identityText,
} from '../../../network/security/index.ts';
import { isThemisError, usageError } from '../../../runtime/base/index.ts';
import { backgroundFilesOver } from '../../../runtime/io/index.ts';
import type { Answer, CliContext } from '../common/command.ts';
import { exitCodes } from '../common/exit-codes.ts';
import { renderTable } from '../text/table.ts';
import { certsFolder } from './certificate-files.ts';

interface ShownCertificate {
  readonly file: string;
  readonly holder: string;
  /** The roles for all keys. */
  readonly roles: readonly string[];
  /** Present for a confined client: its roles by sublevel. */
  readonly sublevels?: Readonly<Record<string, readonly string[]>>;
  readonly serial: string;
  readonly expires: string;
  /** Advice to the user; empty when the certificate is valid. */
  readonly findings: readonly string[];
  readonly isUsable: boolean;
}

const otherKinds = { node: 'client', client: 'node', any: 'any' } as const;

export async function run(context: CliContext): Promise<Answer> {
  const path = certsFolder(context);
  const has = (stem: string): boolean =>
    context.environment.fileSystem.stat(join(path, `${stem}.crt`)) !== null;
  const kinds: HolderKind[] = (['node', 'client'] as const).filter(has);
  // tls.crt serves as whichever kind of certificate has no file of its own.
  if (has('tls') && kinds.length < 2) kinds.push(otherKinds[kinds[0] ?? 'any']);
  if (kinds.length === 0) {
    const message = `${path} has no node.crt, client.crt or tls.crt`;
    throw usageError(`${message}; "themis cert init" makes certificates`);
  }
  const shown = await Promise.all(
    kinds.map((kind) => inspect(context, path, kind, `${has(kind) ? kind : 'tls'}.crt`)),
  );
  const exitCode = shown.every(({ isUsable }) => isUsable) ? exitCodes.ok : exitCodes.unhealthy;
  return { value: { folder: path, shown }, text: textOf(shown), exitCode };
}

async function inspect(
  { environment }: CliContext,
  path: string,
  kind: HolderKind,
  file: string,
): Promise<ShownCertificate> {
  const { fileSystem, clock, timers } = environment;
  try {
    const files = backgroundFilesOver(fileSystem);
    const folder = await CertificateFolder.open({ path, kind, files, clock, timers });
    folder.close();
    const { identity, serial, expiresMs } = folder.material;
    const confined = Array.from((identity.kind === 'client' && identity.sublevels) || []);
    const sublevels = Object.fromEntries(confined.map(([name, held]) => [name, [...held]]));
    return {
      file,
      holder: identityText(identity),
      roles: identity.kind === 'client' ? [...identity.roles] : [],
      ...(confined.length > 0 && { sublevels }),
      serial,
      expires: new Date(expiresMs).toISOString(),
      findings: folder.findings(),
      isUsable: true,
    };
  } catch (error) {
    if (!isThemisError(error)) throw error;
    const unknown = { holder: '', roles: [], serial: '', expires: '' };
    return { file, ...unknown, findings: [error.message], isUsable: false };
  }
}

function textOf(shown: readonly ShownCertificate[]): string {
  const titles = ['File', 'For', 'Roles', 'Expires', 'Serial number'];
  const rows = shown.map(({ file, holder, roles, sublevels = {}, expires, serial }) => {
    const confined = Object.entries(sublevels).map(
      ([name, held]) => `${held.join('+')} in ${name}`,
    );
    return [file, holder, [...roles, ...confined].join(', '), expires.slice(0, 10), serial];
  });
  const findings = shown.flatMap((one) => one.findings.map((finding) => `${finding}\n`));
  const table = renderTable(titles, rows);
  return `${table}${findings.length === 0 ? '' : '\n'}${findings.join('')}`;
}
