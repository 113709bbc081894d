/** Makes channels to peers, with the certificates that all of them share. */
import { limits } from '../../../runtime/config/index.ts';
import type { Timers } from '../../../runtime/io/index.ts';
import { type Certificates, ClientTls } from '../credentials.ts';
import { type Dial, dial } from './dial.ts';
import { RpcChannel } from './rpc-channel.ts';

export interface RpcClientOptions {
  /** Null: plaintext. */
  readonly certificates: Certificates | null;
  readonly timers: Timers;
  /**
   * Reuse a connection whose server has refused our certificate, which saves handshakes. Leave this
   * off if the address may be a load balancer, whose next node may accept the certificate.
   */
  readonly keepsRefused?: boolean;
  /** Default: sockets of this machine. */
  readonly dial?: Dial | undefined;
}

export class RpcClient {
  readonly #options: RpcClientOptions;
  /** Null until the next call needs it, after certificates or revocations changed. */
  #tls: ClientTls | null = null;
  readonly #shared = new Map<string, RpcChannel>();

  constructor(options: RpcClientOptions) {
    this.#options = options;
    options.certificates?.onChange(() => {
      this.#tls = null;
    });
  }

  /** Subscribes to changes of certificates or revocations; returns an unsubscribe function. */
  onCertificatesChange(listener: () => void): () => void {
    return this.#options.certificates?.onChange(listener) ?? (() => undefined);
  }

  /** One channel, shared by all callers of this node. */
  shared(address: string): RpcChannel {
    return this.#shared.getOrInsertComputed(address, () => this.channel(address));
  }

  /** Extra time to allow for a new session's first answer, based on the slowest shared channel. */
  get slackMs(): number {
    const times = [...this.#shared.values()].map(({ roundTripMs }) => roundTripMs);
    return limits.sessionRoundTrips * Math.max(0, ...times);
  }

  /** Ends the shared channels. */
  close(): void {
    for (const channel of this.#shared.values()) channel.end();
  }

  /** A channel to the node at `host:port`; nothing is sent before the first call. */
  channel(address: string): RpcChannel {
    const { timers, certificates, dial: dialled = dial, keepsRefused = false } = this.#options;
    const tls = (): ClientTls | null => {
      if (certificates !== null) this.#tls ??= new ClientTls(certificates);
      return this.#tls;
    };
    return new RpcChannel({ address, timers, tls, dial: dialled, keepsRefused });
  }
}
