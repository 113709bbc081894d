/** Endpoints from the DNS: all addresses of one host, or all hosts of a service. */
import { codeOf, harmless, messageOf, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import {
  type BackgroundFiles,
  type Clock,
  type NameLookup,
  pause,
  retrying,
  type Timers,
  unlessRejected,
} from '../../runtime/io/index.ts';
import { addressOf, isReachable, type Resolver } from './endpoint.ts';

/** One endpoint for each A and AAAA record, as a headless service of Kubernetes has them. */
export function hostResolver(names: NameLookup, host: string, port: number): Resolver {
  return {
    source: `The DNS for ${host}`,
    async resolve() {
      const addresses = await names.addresses(host).catch(unresolved(host));
      return addresses.map((address) => ({ address: addressOf(address, port), zone: null }));
    },
  };
}

/**
 * One endpoint for each SRV record, except the target ".", which means "no service". Priorities and
 * weights are ignored: the balancer chooses.
 */
export function serviceResolver(deps: ServiceDeps, service: string): Resolver {
  return {
    source: `The DNS for ${service}`,
    async resolve() {
      const records = await searchService(deps, service).catch(unresolved(service));
      const addresses = records.map(({ host, port }) =>
        host === '.' ? '' : addressOf(host, port),
      );
      return addresses.filter(isReachable).map((address) => ({ address, zone: null }));
    },
  };
}

interface ServiceDeps {
  readonly names: NameLookup;
  readonly files: BackgroundFiles;
}

const absentCodes = ['ENOTFOUND', 'ENODATA'];

/** Also tries the system's search domains, which Node.js applies only to host lookups, not SRV. */
async function searchService({ names, files }: ServiceDeps, service: string) {
  try {
    return await names.services(service);
  } catch (error) {
    if (service.endsWith('.') || !absentCodes.includes(codeOf(error) ?? '')) throw error;
    for (const domain of await searchDomains(files)) {
      const records = await unlessRejected(names.services(`${service}.${domain}`), ...absentCodes);
      if (records !== null) return records;
    }
    throw error;
  }
}

/** The domains of the last `search` or `domain` line of resolv.conf; none if it is unreadable. */
async function searchDomains(files: BackgroundFiles): Promise<string[]> {
  const bytes = await files
    .read('/etc/resolv.conf', limits.endpointsFileBytesMax)
    .catch(harmless('the caller reports that the name does not resolve'));
  const lines = Buffer.from(bytes ?? [])
    .toString()
    .matchAll(/^(?:search|domain)[ \t]([^#;\n]*)/gm);
  return [...lines].at(-1)?.[1]?.match(/[^\s.]\S*/g) ?? [];
}

/**
 * Resolves when the host has an address: the record of a new machine may appear after its processes
 * have started. Throws THEMIS_PORT_UNAVAILABLE after `limits.hostWaitMs`.
 */
export async function waitForHost(
  host: string,
  deps: { readonly names: NameLookup; readonly clock: Clock; readonly timers: Timers },
): Promise<void> {
  const { names, clock, timers } = deps;
  const endMs = clock.monotonicMs() + limits.hostWaitMs;
  const lookUp = () => names.addresses(host);
  await retrying(lookUp, (error) => {
    if (clock.monotonicMs() < endMs) return pause(timers, limits.discoveryMsMin);
    const advice = 'Correct the name, or listen on 0.0.0.0 and advertise it.';
    const message = `Cannot listen on ${host}: ${messageOf(error)}. ${advice}`;
    throw new ThemisError('THEMIS_PORT_UNAVAILABLE', message, error);
  });
}

/** Callers wait and retry after THEMIS_UNAVAILABLE: a name that is well formed may appear later. */
function unresolved(name: string): (error: unknown) => never {
  return (error) => {
    const code = codeOf(error) === 'EBADNAME' ? 'THEMIS_CONFIG_INVALID' : 'THEMIS_UNAVAILABLE';
    const message = `${name} does not resolve (${messageOf(error)}); check the name and the DNS.`;
    throw new ThemisError(code, message, error);
  };
}
