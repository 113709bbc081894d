/**
 * Decides which pod of a StatefulSet to replace next.
 *
 * Invariant: a pod whose node may vote is replaced only while all other pods are ready.
 *
 * A pod is `{ name, isOutdated, state }`, with one of these states:
 *
 *   absent    it does not exist, or is terminating
 *   stopped   no container runs or is about to restart: no machine, no image, a crash loop
 *   running   its node does not serve: it starts, hangs, drains, has left, or is held
 *   serving   its node serves, but is not ready
 *   ready     ready for Kubernetes, and by its node's own answer
 */

/**
 * Returns `{ kind: 'delete' | 'evict', pod }`, `{ kind: 'wait', why }` or `{ kind: 'done' }`.
 * `whyNotStop(pod)` resolves with the node's objection, or null.
 */
export async function nextStep(pods, whyNotStop) {
  const outdated = pods.filter(({ isOutdated, state }) => isOutdated && state !== 'absent');
  // Has no vote to lose. An eviction would be refused while two pods are down.
  const stopped = outdated.findLast(({ state }) => state === 'stopped');
  if (stopped !== undefined) return { kind: 'delete', pod: stopped };
  const unready = pods.filter(({ state }) => state !== 'ready');
  const pod = outdated.findLast((one) => unready.every((other) => other === one));
  if (pod === undefined) {
    if (unready.length === 0) return { kind: 'done' };
    return { kind: 'wait', why: `not ready: ${unready.map(({ name }) => name).join(', ')}` };
  }
  // A node that does not serve objects to every stop, which would block a rollback.
  const why = pod.state === 'running' ? null : await whyNotStop(pod);
  return why === null
    ? { kind: 'evict', pod }
    : { kind: 'wait', why: `${pod.name} may not stop: ${why}` };
}

/** `object`: the pod in the API. `readiness`: its answer to /readyz?verbose, or null. */
export function stateOf(object, readiness) {
  if (object.metadata.deletionTimestamp !== undefined) return 'absent';
  const { conditions = [], containerStatuses = [], initContainerStatuses = [] } = object.status;
  if (readiness === null) {
    const node = containerStatuses.find(({ name }) => name === 'themis');
    const isHeld = initContainerStatuses.some(({ name, state }) => {
      return name === 'hold' && state.running !== undefined;
    });
    // After a single crash the container is `terminated`, and restarts at once.
    const isWaiting = node === undefined || node.state.waiting !== undefined;
    return isWaiting && !isHeld ? 'stopped' : 'running';
  }
  const isListed = conditions.some(({ type, status }) => type === 'Ready' && status === 'True');
  if (isListed && readiness.status === 200) return 'ready';
  return readiness.text.includes('[-] serving') ? 'running' : 'serving';
}
