/**
 * Replaces the outdated pods of a StatefulSet with `updateStrategy: OnDelete`.
 *
 *   node main.mjs <namespace> <StatefulSet> <checksum>
 *
 * Kubernetes' own rolling update ignores pods with lower ordinals when pods start in parallel, so
 * it stops a second node while one is down. This program keeps no state between rounds.
 *
 * It acts only while the StatefulSet has its checksum. An image that cannot run this program
 * therefore reaches no node. Port 9101 opens when all pods are current and ready, for `helm --wait`.
 */
import { readFileSync } from 'node:fs';
import * as http from 'node:http';
import * as https from 'node:https';
import { text } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import { nextStep, stateOf } from './next-step.mjs';

const [namespace, setName, checksum] = process.argv.slice(2);
const account = '/var/run/secrets/kubernetes.io/serviceaccount';
const podsPath = `/api/v1/namespaces/${namespace}/pods`;
const httpPort = 9101;
/** A node's answer to ?maintenance takes seconds while another node is silent. */
const requestMs = 10_000;
const busyPauseMs = 2_000;
const idlePauseMs = 15_000;

function request(protocol, options, body) {
  return new Promise((resolve, reject) => {
    const signal = AbortSignal.timeout(requestMs);
    const sent = protocol.request({ ...options, signal }, (answer) => {
      text(answer).then((all) => resolve({ status: answer.statusCode, text: all.trim() }), reject);
    });
    sent.on('error', reject).end(body);
  });
}

/** Null if the object does not exist. */
async function callApi(method, path, object) {
  const body = object === undefined ? '' : JSON.stringify(object);
  const headers = {
    // The kubelet rotates the token.
    authorization: `Bearer ${readFileSync(`${account}/token`, 'utf8').trim()}`,
    'content-type': 'application/json',
    'content-length': Buffer.byteLength(body),
  };
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = process.env;
  const ca = readFileSync(`${account}/ca.crt`);
  const answer = await request(https, { host, port, method, path, headers, ca }, body);
  if (answer.status === 404) return null;
  if (answer.status >= 300) throw new Error(`${method} ${path}: ${answer.status} ${answer.text}`);
  return JSON.parse(answer.text);
}

/** Null if the node does not answer. */
async function askNode({ status: { podIP: host } }, path) {
  if (host === undefined) return null;
  return request(http, { host, port: httpPort, path, agent: false }).catch(() => null);
}

async function readPod(name, revision) {
  const object = await callApi('GET', `${podsPath}/${name}`);
  if (object === null) return { name, isOutdated: false, state: 'absent' };
  return {
    name,
    object,
    isOutdated: object.metadata.labels['controller-revision-hash'] !== revision,
    state: stateOf(object, await askNode(object, '/readyz?verbose')),
  };
}

async function whyNotStop({ object }) {
  const answer = await askNode(object, '/readyz?maintenance');
  if (answer === null) return `no answer on port ${httpPort}`;
  return answer.status === 200 ? null : answer.text;
}

async function plan() {
  const set = await callApi('GET', `/apis/apps/v1/namespaces/${namespace}/statefulsets/${setName}`);
  const isCurrent =
    set?.metadata.annotations?.['themis/checksum'] === checksum &&
    set.status.observedGeneration === set.metadata.generation;
  if (!isCurrent) return { kind: 'wait', why: 'the StatefulSet is not of this revision' };
  const names = Array.from({ length: set.spec.replicas }, (_, at) => `${setName}-${at}`);
  const pods = await Promise.all(names.map((name) => readPod(name, set.status.updateRevision)));
  return nextStep(pods, whyNotStop);
}

/** An eviction respects the disruption budget, so it cannot coincide with a machine's drain. */
function replace({ kind, pod: { name, object } }) {
  const deleteOptions = { preconditions: { uid: object.metadata.uid } };
  if (kind === 'delete') return callApi('DELETE', `${podsPath}/${name}`, deleteOptions);
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name }, deleteOptions };
  return callApi('POST', `${podsPath}/${name}/eviction`, eviction);
}

async function round() {
  const step = await plan();
  if (step.pod !== undefined) await replace(step);
  return step;
}

function lineOf({ kind, pod, why }) {
  if (kind === 'done') return 'All pods are current and ready.';
  return kind === 'wait' ? `Waiting: ${why}` : `Replacing ${pod.name}.`;
}

// The first process of a container has no default handler.
process.on('SIGTERM', () => process.exit(0));
const probed = http.createServer((_, answer) => answer.end('ok\n'));
for (let lastLine = ''; ;) {
  const step = await round().catch((error) => ({ kind: 'wait', why: error.message }));
  const line = lineOf(step);
  if (line !== lastLine) console.log(line);
  lastLine = line;
  if (step.kind === 'done' && !probed.listening) probed.listen(httpPort);
  await setTimeout(step.kind === 'done' ? idlePauseMs : busyPauseMs);
}
