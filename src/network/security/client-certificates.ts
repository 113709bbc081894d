/** The certificates of a node's connected clients, for warnings before they expire. */
import type { X509Certificate } from 'node:crypto';
import { assert, evictOldest } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { startOf } from './authorities.ts';
import { expiryText, isExpiring } from './expiry-findings.ts';

interface ConnectedClient {
  connections: number;
  /** The one issued last: a connection keeps its certificate after a renewal. */
  certificate: X509Certificate;
}

/** Invariant: a client is listed exactly while it has a connection. */
export class ClientCertificates {
  readonly #warn: (sentence: string) => void;
  readonly #clients = new Map<string, ConnectedClient>();
  /** Fingerprints, oldest first, so that a client that reconnects causes no second warning. */
  readonly #warned = new Set<string>();

  constructor(warn: (sentence: string) => void) {
    this.#warn = warn;
  }

  /** `name`: the client's identity and host. Returns a function to call once, at the disconnect. */
  add(name: string, certificate: X509Certificate, nowMs: number): () => void {
    const client = this.#clients.getOrInsert(name, { connections: 0, certificate });
    client.connections += 1;
    if (startOf(certificate) >= startOf(client.certificate)) client.certificate = certificate;
    // A command may disconnect before the next check.
    this.#checkOne(name, client, nowMs);
    return () => {
      assert(client.connections > 0, 'a connection ends once');
      client.connections -= 1;
      if (client.connections === 0) this.#clients.delete(name);
    };
  }

  /** Warns once of each certificate that expires soon. */
  check(nowMs: number): void {
    for (const [name, client] of this.#clients) this.#checkOne(name, client, nowMs);
  }

  countExpiring(nowMs: number): number {
    return [...this.#clients.values()].filter((one) => isExpiring(one.certificate, nowMs)).length;
  }

  #checkOne(name: string, { certificate }: ConnectedClient, nowMs: number): void {
    if (!isExpiring(certificate, nowMs) || this.#warned.has(certificate.fingerprint256)) return;
    this.#warned.add(certificate.fingerprint256);
    evictOldest(this.#warned, limits.warnedCertificatesMax);
    const when = expiryText(certificate, nowMs);
    this.#warn(`Certificate ${certificate.serialNumber} of ${name} ${when}; issue it again.`);
  }
}
