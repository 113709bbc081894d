/**
 * Endpoints from a file, one a line, optionally followed by a zone:
 *
 *   # production
 *   db-1.example.org:7101  zone-a
 *   db-2.example.org:7101  zone-b
 */
import { invalid, messageOf } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { type BackgroundFiles, transientFailure } from '../../runtime/io/index.ts';
import { type Endpoint, isReachable, type Resolver } from './endpoint.ts';

export function fileResolver(files: BackgroundFiles, path: string): Resolver {
  return {
    async resolve() {
      const bytes = await files.read(path, limits.endpointsFileBytesMax).catch((error) => {
        const why = `${path} cannot be read (${messageOf(error)}); name a file of endpoints.`;
        throw transientFailure(`Reading ${path}`, error) ?? invalid(why);
      });
      if (bytes === null) throw invalid(`${path} does not exist.`);
      return endpointsIn(path, new TextDecoder().decode(bytes));
    },
  };
}

function endpointsIn(path: string, text: string): Endpoint[] {
  const endpoints: Endpoint[] = [];
  text.split('\n').forEach((line, index) => {
    const [address = '', zone = null, ...rest] = line.replace(/#.*/, '').trim().split(/\s+/);
    if (address === '') return;
    if (!isReachable(address) || rest.length > 0) {
      throw invalid(
        `${path}:${index + 1}: write host:port, and a zone behind it if there are any.`,
      );
    }
    endpoints.push({ address, zone });
  });
  return endpoints;
}
