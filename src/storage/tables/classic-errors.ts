/**
 * The edge to classic-level, whose errors have their errno and their file only in a sentence:
 *
 *   IO error: <path>: <the system's words>
 *   Corruption: 2 missing files; e.g.: <path>
 *
 * A path may contain any words, so only the end of the sentence counts. Unknown words, such as
 * those of a Windows in another language, give no errno.
 */
import { type ErrorHints, messageOf } from '../../runtime/base/index.ts';

/** The words of glibc, and where they differ, those of musl, macOS and Windows. */
const systemWords: Readonly<Record<string, readonly string[]>> = {
  EACCES: ['Permission denied', 'Access is denied.'],
  EAGAIN: ['Resource temporarily unavailable'],
  EDQUOT: ['Disk quota exceeded', 'Quota exceeded', 'Disc quota exceeded'],
  EINTR: ['Interrupted system call'],
  EIO: [
    'Input/output error',
    'I/O error',
    'Data error (cyclic redundancy check).',
    'The request could not be performed because of an I/O device error.',
  ],
  EMFILE: [
    'Too many open files',
    'No file descriptors available',
    'The system cannot open the file.',
  ],
  ENFILE: ['Too many open files in system'],
  ENOENT: ['No such file or directory', 'The system cannot find the file specified.'],
  ENOLCK: ['No locks available'],
  ENOMEM: [
    'Cannot allocate memory',
    'Out of memory',
    'Insufficient system resources exist to complete the requested service.',
  ],
  ENOSPC: [
    'No space left on device',
    'There is not enough space on the disk.',
    'The disk is full.',
  ],
  EPERM: ['Operation not permitted'],
  EROFS: ['Read-only file system', 'The media is write protected.'],
};

const fileName = /[/\\](\d{6,}\.(?:ldb|sst|log)|MANIFEST-\d{6,}|CURRENT|LOCK)$/;

export function classicHints(error: unknown): ErrorHints {
  const parts = messageOf(error).trimEnd().split(': ');
  const last = parts.at(-1) ?? '';
  const isOfSystem = parts.includes('IO error') && parts[0] !== 'Corruption';
  const [errno] = Object.entries(systemWords).find(([, words]) => words.includes(last)) ?? [];
  // Words of the system follow the path. Any other part with a separator is the path's own end.
  const endsWithPath = errno === undefined && /[/\\]/.test(last);
  const [, file] = fileName.exec(endsWithPath ? last : (parts.at(-2) ?? '')) ?? [];
  return { ...(isOfSystem && errno && { errno }), ...(file && { files: [file] }) };
}
