/** The HTTP pages of an embedded store. Loaded on demand, with node:http. */
import { type HttpServer, serveHttpPages } from '../../../runtime/io/index.ts';
import { type SloOptions, type SloReport, sloPage } from '../../../runtime/slo/index.ts';

const metricsType = 'text/plain; version=0.0.4; charset=utf-8';

interface MetricsServerOptions {
  /** 0 lets the system choose; see `port` of the result. */
  readonly port: number;
  readonly host: string;
  readonly metricsText: () => Promise<string>;
  readonly slo: (options: SloOptions) => Promise<SloReport>;
  /** Returns the reason why requests cannot be served, or null. */
  readonly notReadyBecause: () => string | null;
}

/**
 * The optional port of a store for Prometheus and probes: GET /metrics, /slo, /livez, /readyz.
 * Rejects with THEMIS_PORT_UNAVAILABLE if the port is taken or forbidden, or the host is not local.
 */
export function startMetricsServer(options: MetricsServerOptions): Promise<HttpServer> {
  const { host, port, metricsText, slo, notReadyBecause } = options;
  return serveHttpPages(host, port, {
    '/metrics': async () => ({ status: 200, type: metricsType, body: await metricsText() }),
    '/slo': (query) => sloPage(slo, query),
    '/livez': async () => ({ status: 200, body: 'ok\n' }),
    '/readyz': async () => {
      const reason = notReadyBecause();
      return reason === null ? { status: 200, body: 'ok\n' } : { status: 503, body: `${reason}\n` };
    },
  });
}
