/**
 * Preloaded into nodes and clients: their connections to the ports in THEMIS_TEST_DETOURS go to
 * other ports, where loopback-links.ts listens.
 */
import { Socket } from 'node:net';

const detours = JSON.parse(process.env['THEMIS_TEST_DETOURS'] ?? '{}') as Record<string, number>;
const { connect } = Socket.prototype;

Socket.prototype.connect = function (this: Socket, ...given: unknown[]): Socket {
  // `net.connect` passes its arguments as one array.
  const list: unknown[] = Array.isArray(given[0]) ? given[0] : given;
  const options = list[0] as { readonly port?: number | string };
  const port = detours[String(options.port)];
  if (port !== undefined) list[0] = { ...options, port };
  return Reflect.apply(connect, this, given);
};
