/** The optional port of a store for Prometheus and probes: GET /metrics, /livez, /readyz. */
import { type HttpServer, serveHttpPages } from '../../io/index.js';

const metricsType = 'text/plain; version=0.0.4; charset=utf-8';

export interface MetricsServerOptions {
  /** 0 lets the system choose; see `port` of the result. */
  readonly port: number;
  readonly host: string;
  readonly metricsText: () => Promise<string>;
  /** Null while requests can be served, or why they cannot. */
  readonly notReadyBecause: () => string | null;
}

/** THEMIS_PORT_UNAVAILABLE when the port is taken, not permitted or the host is not ours. */
export function startMetricsServer(options: MetricsServerOptions): Promise<HttpServer> {
  const { host, port, metricsText, notReadyBecause } = options;
  return serveHttpPages(host, port, {
    '/metrics': async () => ({ status: 200, type: metricsType, body: await metricsText() }),
    '/livez': async () => ({ status: 200, body: 'ok\n' }),
    '/readyz': async () => {
      const reason = notReadyBecause();
      return reason === null ? { status: 200, body: 'ok\n' } : { status: 503, body: `${reason}\n` };
    },
  });
}
