/** The metrics of a folder of certificates, at a node or a client. */
import type { MetricsArena } from '../../runtime/telemetry/index.ts';
import type { CertificateFolder } from './certificate-folder.ts';

/** Returns a function that updates the gauges; call it before each scrape. */
export function defineCertificateGauges(
  arena: MetricsArena,
  folder: CertificateFolder,
): () => void {
  const expiry = arena.gauge(
    'themis_certificate_expiry_seconds',
    'Time until the certificate of this process expires; negative after that.',
  );
  const expiringOf = (holder: string) =>
    arena.gauge('themis_certificates_expiring', 'Certificates that expire soon.', { holder });
  const own = expiringOf('self');
  const ofClients = folder.material.identity.kind === 'node' ? expiringOf('client') : null;
  return () => {
    expiry.set(Math.floor(folder.expirySeconds()));
    own.set(folder.expiryFindings().length);
    ofClients?.set(folder.countExpiringClients());
  };
}
