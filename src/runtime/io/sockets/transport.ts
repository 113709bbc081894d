/**
 * Unreliable datagrams between nodes. A packet may be lost, duplicated, delayed or reordered; a
 * checksum detects corruption. Queues are bounded: a packet that does not fit is dropped.
 */
export interface Transport {
  /**
   * Never blocks, and never throws because of the receiver. The bytes must not change afterwards.
   * Urgent packets bypass the queue.
   */
  send(to: number, packet: Uint8Array, isUrgent?: boolean): void;
  /**
   * Receives packets in a later tick than they were sent; those that arrived together in one call.
   */
  receiver: (packets: readonly Uint8Array[]) => void;
  /** Called when a node has closed its connections, if the transport has any. It may return. */
  disconnected?: (node: number) => void;
  /** Stops sending and receiving, and drops queued packets. */
  close(): void;
}

/** Connects the transports of nodes. */
export interface Network {
  /** Creates the transport of a node. Its previous one must be closed. */
  connect(node: number): Transport;
}
