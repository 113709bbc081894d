/** The proxy that HTTPS_PROXY and NO_PROXY choose for a host. */
import { BlockList, isIP } from 'node:net';
import { ThemisError } from '../base/index.ts';

export type Variables = Readonly<Record<string, string | undefined>>;

const loopback = ['localhost', '127.0.0.0/8', '::1'];

/** Null for a direct connection, as always to loopback. Throws THEMIS_CONFIG_INVALID. */
export function proxyFor(host: string, port: number, env: Variables): URL | null {
  const proxy = env['https_proxy'] || env['HTTPS_PROXY'];
  if (!proxy) return null;
  const direct = (env['no_proxy'] || env['NO_PROXY'] || '').toLowerCase().split(/[\s,]+/);
  const name = host.replace(/[[\]]/g, '');
  if ([...loopback, ...direct].some((entry) => covers(entry, name, port))) return null;
  const url = proxy.includes('://') ? proxy : `http://${proxy}`;
  if (/^https?:/i.test(url) && URL.canParse(url)) return new URL(url);
  // The value may contain a password.
  const message = `HTTPS_PROXY must be http://host:port or https://host, or NO_PROXY name ${host}.`;
  throw new ThemisError('THEMIS_CONFIG_INVALID', message);
}

/** An entry is `*`, a subnet, or an address or domain with an optional port. */
function covers(entry: string, host: string, port: number): boolean {
  const [, network = '', bits] = /^(.+)\/(\d+)$/.exec(entry) ?? [];
  const version = isIP(host);
  if (version !== 0 && isIP(network) === version && Number(bits) <= (version === 4 ? 32 : 128)) {
    const [subnet, family] = [new BlockList(), version === 4 ? 'ipv4' : 'ipv6'] as const;
    subnet.addSubnet(network, Number(bits), family);
    return subnet.check(host, family);
  }
  const domain = entry.replace(/^\*?\.|[[\]]/g, '');
  return entry === '*' || [host, `${host}:${port}`].some((one) => `.${one}`.endsWith(`.${domain}`));
}
