/** The choice between mutual TLS and plaintext; there is no default. */
import { usageError } from '../../../runtime/base/index.ts';
import { absolute, type CliContext } from './command.ts';

/** The folder of `--certs`, or null for `--insecure`. Throws THEMIS_USAGE for none or both. */
export function certificatesOf(context: CliContext): string | null {
  const { settings } = context;
  const folder = settings.text('certs');
  const isInsecure = settings.isOn('insecure');
  if (folder !== null && !isInsecure) return absolute(context, folder);
  if (folder === null && isInsecure) return null;
  const advice = 'give --certs <folder> for mutual TLS, or --insecure on loopback addresses';
  const problem = isInsecure ? '--certs and --insecure exclude each other' : '--certs is needed';
  throw usageError(`${problem}; ${advice}`);
}
