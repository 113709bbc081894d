/** Files of one sealed block, which are replaced atomically. */
import { ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { readDamaged, replaceSmallFile, withFile } from '../../runtime/io/index.ts';
import { type BlockFormat, checkSeal, sealBlock } from '../../runtime/kernel/index.ts';
import type { FolderFiles } from '../../storage/tables/index.ts';
import type { Backend } from '../../store/core/index.ts';

export function portsOf({ fileSystem, kernel }: Pick<Backend, 'fileSystem' | 'kernel'>) {
  return { fileSystem, kernel: kernel.kernel };
}

/** Null when the file is missing, damaged, or of an older format. Throws THEMIS_FORMAT_NEWER. */
export function readBlock(
  { fileSystem, kernel }: FolderFiles,
  path: string,
  format: BlockFormat,
): Uint8Array | null {
  if (fileSystem.stat(path)?.kind !== 'file') return null;
  return withFile(fileSystem, path, { access: 'read' }, (file) => {
    const block = new Uint8Array(limits.blockBytes);
    if (!readDamaged(file, block, block.length, 0)) return null;
    const seal = checkSeal(kernel, block, format);
    if (seal.kind === 'sound') return block;
    if (seal.kind === 'bad') return null;
    const message = `${path} has format ${seal.version}; open it with the newer Themis.`;
    throw new ThemisError('THEMIS_FORMAT_NEWER', message);
  });
}

/** Seals a block and atomically replaces the file with it. */
export function writeBlock(
  { fileSystem, kernel }: FolderFiles,
  directory: string,
  name: string,
  block: Uint8Array,
  format: BlockFormat,
): void {
  sealBlock(kernel, block, format);
  replaceSmallFile(fileSystem, `${directory}/${name}`, block);
}
