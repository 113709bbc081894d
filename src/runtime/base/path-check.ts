/** Keeps secrets out of paths, which the system's errors repeat and which become names of folders. */
import { invalid } from './errors.ts';
import { withoutSecrets } from './secrets.ts';

/** Throws THEMIS_CONFIG_INVALID. Values of a wrong type are left to the caller's validation. */
export function refuseSecretAsPath(path: unknown): void {
  if (typeof path !== 'string') return;
  if (path.includes('-----BEGIN '))
    throw invalid('PEM text stands in the place of a path; save it in a file, and give the path.');
  // Quotes, a space or `jdbc:` may precede the URL.
  const url = /[\w+.-]{2}:\/\/.*/s.exec(path)?.[0];
  if (url !== undefined && (url.includes('@') || withoutSecrets(url) !== url))
    throw invalid('A URL with a login stands in the place of a path; give a local path.');
}
