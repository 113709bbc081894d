/** Temporary copies in which stopped nodes run without a change to their folders. */
import { type Backend, type ClusterBackends, readingOnly } from '../../../store/core/index.js';

export function readingDevices<Backends extends Pick<ClusterBackends, 'member'>>(
  backends: Backends,
): Backends {
  const member = (): Backend => {
    const backend = backends.member();
    return { ...backend, deviceThreads: readingOnly(backend.deviceThreads) };
  };
  return { ...backends, member };
}

export function scratchUseOf(name: string): 'copy' | 'link' | 'skip' {
  if (/\.(?:ldb|sst|snapshot|volume)$/.test(name)) return 'link';
  const isUnneeded = /^(?:lock|aside|lost|lost\+found|ballast|reserve|spare-.*)$/.test(name);
  return isUnneeded ? 'skip' : 'copy';
}
