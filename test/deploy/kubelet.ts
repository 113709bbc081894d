/** Stands in for the kubelets: starts scheduled pods, reports their status, and ends deleted ones. */
import { setTimeout } from 'node:timers/promises';
import { messageOf } from '../../src/runtime/base/index.ts';
import { type ControlPlane, namespacePath } from './control-plane.ts';
import type { Hosts } from './hosts.ts';
import { Pod } from './pod.ts';
import type { PodObject } from './pod-object.ts';

/** A node that was stopped because its pod was deleted. */
export interface NodeStop {
  readonly name: string;
  /** The pods of other nodes that were ready then. */
  readonly ready: readonly string[];
}

export class Kubelet {
  /** The containers of such a pod are killed and do not start, as in a crash loop. */
  fails: (pod: PodObject) => boolean = () => false;
  readonly stops: NodeStop[] = [];
  /** The latest error of each pod's round. The next round tries again. */
  readonly errors = new Map<string, string>();
  readonly #hosts: Hosts;
  readonly #plane: ControlPlane;
  readonly #addresses = new Map<string, string>();
  /** By uid. */
  readonly #pods = new Map<string, { readonly pod: Pod; reported: string }>();
  #isStopped = false;

  constructor(hosts: Hosts, plane: ControlPlane) {
    this.#hosts = hosts;
    this.#plane = plane;
  }

  async run(): Promise<void> {
    for (; !this.#isStopped; await setTimeout(500)) {
      const list = await this.#plane.call<{ items: PodObject[] }>('GET', `${namespacePath}/pods`);
      // The API server deletes a finished pod by itself.
      const listed = new Set(list.items.map(({ metadata }) => metadata.uid));
      for (const uid of this.#pods.keys()) if (!listed.has(uid)) this.#pods.delete(uid);
      for (const object of list.items.filter(({ spec }) => spec.nodeName !== undefined)) {
        await this.#sync(object).catch((error) => {
          this.errors.set(object.metadata.name, messageOf(error));
        });
      }
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** The pod of a node by its name, or the pod of a deployment by that of the deployment. */
  pod(name: string): Pod {
    const found = this.pods().findLast(({ object }) => hostOf(object) === name);
    if (found === undefined) throw new Error(`There is no pod ${name}.`);
    return found;
  }

  pods(): Pod[] {
    return [...this.#pods.values()].map(({ pod }) => pod);
  }

  /** A pod keeps the address of its predecessor. */
  addressOf(host: string): string {
    const address = this.#addresses.get(host) ?? this.#hosts.add(host);
    this.#addresses.set(host, address);
    return address;
  }

  async #sync(object: PodObject): Promise<void> {
    const { name, uid, deletionTimestamp } = object.metadata;
    const host = hostOf(object);
    const site = { hosts: this.#hosts, plane: this.#plane, host, address: this.addressOf(host) };
    const known = this.#pods.get(uid) ?? { pod: new Pod(site, object), reported: '' };
    this.#pods.set(uid, known);
    const { pod } = known;
    const path = `${namespacePath}/pods/${name}`;
    if (deletionTimestamp !== undefined) {
      if (pod.running === null) {
        await this.#plane.call('DELETE', path, { gracePeriodSeconds: 0, preconditions: { uid } });
        this.#pods.delete(uid);
        return;
      }
      this.#terminate(pod);
    } else if (this.fails(object)) pod.kill();
    else await pod.advance();
    const { status } = pod;
    if (JSON.stringify(status) === known.reported) return;
    await this.#plane.call('PATCH', `${path}/status`, { metadata: { uid }, status });
    known.reported = JSON.stringify(status);
  }

  #terminate(pod: Pod): void {
    const nameOf = ({ object }: Pod): string => object.metadata.name;
    const others = this.pods().filter((one) => one !== pod && one.running === 'themis');
    const ready = others.filter(({ isReady }) => isReady).map(nameOf);
    const isNode = pod.running === 'themis';
    if (pod.stop() && isNode) this.stops.push({ name: nameOf(pod), ready: ready.sort() });
  }
}

function hostOf({ metadata: { name, labels } }: PodObject): string {
  return 'pod-template-hash' in labels ? (labels['app'] ?? name) : name;
}
