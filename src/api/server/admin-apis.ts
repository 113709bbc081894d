/** The admin APIs of running nodes. They are no part of the public `RunningNode`. */
import type { RunningNode } from '../../cluster/member/index.js';
import type { HttpApi } from '../../runtime/io/index.js';

/** By node: creates its API for an HTTP server that listens on this host. */
export const adminApis = new WeakMap<RunningNode, (httpHost: string) => HttpApi>();
