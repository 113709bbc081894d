/** The files that the folder of a new certificate gets from the folder of its CA. */
import { join } from 'node:path';
import { revocationIn } from '../../../network/security/index.js';
import type { FileSystem } from '../../../runtime/io/index.js';
import { readCertificates, readText, revokedHeader, withLines } from './certificate-files.js';

/**
 * New contents by name, for files that change. CAs and revocations are added to those that `target`
 * has; its own `identities` stay as they are.
 */
export function sharedFiles(
  fileSystem: FileSystem,
  source: string,
  target: string,
): Readonly<Record<string, string>> {
  const files: Record<string, string> = {};
  const update = (name: string, initial: string | null, added: (kept: string) => string[]) => {
    const kept = readText(fileSystem, join(target, name));
    const text = kept === null ? initial : withLines(kept, added(kept));
    if (text !== null && text !== kept) files[name] = text;
  };
  const given = (name: string): string | null => readText(fileSystem, join(source, name));
  update('ca.crt', given('ca.crt'), () => {
    const pemsIn = (folder: string) =>
      readCertificates(fileSystem, join(folder, 'ca.crt')).map(String);
    const trusted = new Set(pemsIn(target));
    return pemsIn(source).filter((pem) => !trusted.has(pem));
  });
  const revoked = given('revoked') ?? revokedHeader;
  update('revoked', revoked, (kept) => {
    const listed = new Set(kept.split('\n').map(revocationIn));
    // A malformed line is copied, so that the check of the folder refuses it.
    const isNew = (line: string): boolean => {
      const entry = revocationIn(line);
      return entry === null ? /^\s*[^\s#]/.test(line) : !listed.has(entry);
    };
    return revoked.split('\n').flatMap((line) => (isNew(line) ? [`${line}\n`] : []));
  });
  update('identities', given('identities'), () => []);
  return files;
}
