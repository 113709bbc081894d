/** In the target of a store's symbolic link: names the folder that owns the target. */
export const linkOwnerName = '.themis-owner';

/** Files that version control, file managers and file systems put into folders. */
const names: ReadonlySet<string> = new Set([
  ...['.gitkeep', '.gitignore', '.gitattributes', '.hgignore', '.dockerignore'],
  ...['.keep', '.placeholder', '.empty', 'CACHEDIR.TAG'],
  ...['.DS_Store', '.localized', '.metadata_never_index', '.fseventsd', '.Spotlight-V100'],
  ...['.Trashes', '.directory', 'Thumbs.db', 'desktop.ini', 'Desktop.ini'],
  ...['lost+found', '.snapshot', '.snapshots', '.zfs', 'System Volume Information', '$RECYCLE.BIN'],
]);

/** A folder that holds only such names counts as empty. `._*` are macOS' resource forks. */
export function isIgnoredName(name: string): boolean {
  if (name.startsWith(linkOwnerName)) return true;
  return names.has(name) || /^\.(?:_|themis-deleted-|Trash-\d+$)/.test(name);
}
