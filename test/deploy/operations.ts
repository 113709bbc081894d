/**
 * `npm run test:nightly -- operations`: on the cluster of `themis demo`, under a real
 * Prometheus, the dashboard has data, the tutorial works, and each alert is caused and its runbook
 * followed to a healthy end. An argument selects tests by a pattern of their names.
 */
import { X509Certificate } from 'node:crypto';
import {
  cpSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { openChannels } from '../../src/api/client/cluster-access.ts';
import { thisMachine } from '../../src/api/client/open-client-store.ts';
import { connect, open } from '../../src/index.ts';
import { Caller } from '../../src/network/frames/index.ts';
import { identityOf } from '../../src/network/security/index.ts';
import { methods } from '../../src/network/session/index.ts';
import { codeOf, inParallel, must } from '../../src/runtime/base/index.ts';
import type { InjectedFaults } from '../../src/runtime/io/index.ts';
import { dayMs, issueFor, nowMs } from '../network/security/certificates.ts';
import { DemoSite } from './demo-site.ts';
import { eventually } from './eventually.ts';
import { alertNames, commandsOf, runbooks, textOf } from './files.ts';

const site = new DemoSite();
const archive = join(site.folder, 'archive');

function testIfWanted(title: string, run: () => Promise<void>): void {
  if (!new RegExp(process.argv[2] ?? '').test(title)) return;
  test(title, async () => {
    console.log(title);
    try {
      await run();
    } catch (error) {
      // The cluster is in no state for the next test.
      console.log(error);
      console.log(site.lastOutput());
      process.exit(1);
    }
  });
}

async function restartAll(...flags: readonly string[]): Promise<void> {
  // Node 3 first: the others power off only a node that they have seen serving.
  for (const node of [3, 2, 1]) {
    await site.stop(node, 'SIGTERM');
    await site.restart(node, ['--dir', site.folderOf(node), ...flags]);
    // Not healthy yet: the leader of the metadata shard may still lack the new flags.
    await site.whenStatus(/1 node may fail/);
  }
  await site.whenHealthy();
}

async function beginArchive(...flags: string[]): Promise<void> {
  await restartAll('--archive', archive, ...flags);
  await eventually(() => site.shell('themis archive status "$ARCHIVE"'));
}

// Not in a hook: uvu ends with 0 when `before` throws.
await site.start();
test.before.each(() => site.whenHealthy());
test.after(() => void setImmediate(() => process.exit()));

testIfWanted('every query of the dashboard has data', async () => {
  const dashboard = JSON.parse(textOf('deploy/grafana/themis.json'));
  const panels: { targets: { expr: string }[] }[] = dashboard.panels;
  for (const { expr } of panels.flatMap(({ targets }) => targets)) {
    const query = expr.replaceAll('$job', 'demo').replaceAll('$__rate_interval', '1m');
    await eventually(async () => assert.ok((await site.query(query)).some(Number.isFinite), query));
  }
});

testIfWanted('the commands of the tutorial work', async () => {
  const before: Record<string, () => Promise<void>> = {
    'Lose a node': () => site.stop(3),
    'Lose a disk': () => site.stop(3, 'SIGINT'),
  };
  for (const [title, blocks] of commandsOf('docs/run/TUTORIAL.md')) {
    await before[title]?.();
    for (const line of blocks.flat()) {
      const words = line.replace('$THEMIS_ENDPOINTS', site.demo.endpoints.join()).split(' ');
      if (line.startsWith('themis node --')) await site.restart(3, words.slice(2));
      else await site.shell(line);
    }
    await site.whenHealthy();
  }
});

interface Incident {
  cause(): unknown;
  /** Stands for `systemctl restart themis`. Default: restarts node 3. */
  restart?(): Promise<void>;
  /** The step that the runbook gives in words, after its first block of commands. */
  mend?(): unknown;
  /** The rule counts past events, so the alert outlasts its runbook. */
  readonly looksBack?: true;
}

const outage = {
  cause: () => Promise.all([site.stop(2), site.stop(3)]),
  restart: async () => void (await Promise.all([site.restart(2), site.restart(3)])),
};
const burn: Incident = { cause: outage.cause, mend: outage.restart, looksBack: true };
const workingDisk = (): void => site.setDisk(3, { kind: 'working' });

async function withDisk(disk: InjectedFaults['disk']): Promise<void> {
  await site.restart(3);
  await site.whenHealthy();
  site.setDisk(3, disk);
}

function restartInZone(zone: string): Promise<void> {
  return site.restart(3, ['--dir', site.folderOf(3), '--zone', zone]);
}

function parkedSaga(): Incident {
  let mend = async (): Promise<void> => undefined;
  const cause = async (): Promise<void> => {
    const { endpoints, certificates } = site.demo;
    let isBroken = true;
    const compensate = async (): Promise<void> => assert.not(isBroken);
    const pay = { name: 'pay', run: async () => null, compensate };
    const ship = { name: 'ship', run: async () => assert.unreachable() };
    const db = await connect(endpoints, { certificates });
    db.registerSaga('stuck', { steps: [pay, ship] });
    const code = await db.saga('stuck', null, { id: 'order-1' }).catch(codeOf);
    assert.is(code, 'THEMIS_SAGA_PARKED');
    mend = async () => {
      isBroken = false;
    };
  };
  return { cause, mend: () => mend(), looksBack: true };
}

/** Files where node 3 needs the folders of its copies. */
function blockers(): string[] {
  const shards = join(site.folderOf(3), 'shards');
  return readdirSync(shards).map((shard) => join(shards, shard, 'snapshots/copies'));
}

/** Node 3 misses log that the others then delete, so it needs a copy. */
async function blockCopies(): Promise<void> {
  const { endpoints, certificates } = site.demo;
  // By default they would keep all of it for watches.
  await restartAll('--snapshot-log-bytes', '1MiB');
  await site.stop(3);
  const db = await connect(endpoints, { certificates });
  await inParallel(4_000, 32, () => db.put('overwritten', 'v'.repeat(50_000)));
  // The running nodes take theirs.
  assert.is(await db.takeSnapshot().catch(codeOf), 'THEMIS_UNAVAILABLE');
  await db.close();
  for (const path of blockers()) {
    rmSync(path, { recursive: true, force: true });
    writeFileSync(path, '');
  }
  await site.restart(3);
}

async function failCalls(): Promise<void> {
  const { endpoints, certificates } = site.demo;
  const db = await connect(endpoints, { certificates, timeoutMs: 2_000 });
  await outage.cause();
  // Well above a twentieth of the demo's own calls in five minutes.
  await Promise.allSettled(Array.from({ length: 10_000 }, (_, at) => db.put(`key-${at}`, '')));
  await db.close();
}

/** Stops one node after the other for longer than any timeout, until four leaders were deposed. */
async function stallNodes(): Promise<void> {
  const stalls = 'sum(increase(themis_leader_losses_total{cause="stall"}[15m])) >= 4';
  for (let turn = 0; (await site.query(stalls)).length === 0; turn++) {
    assert.ok(turn < 15, 'a stopped leader is deposed');
    site.signal(1 + (turn % 3), 'SIGSTOP');
    await setTimeout(5_000);
    site.signal(1 + (turn % 3), 'SIGCONT');
    await setTimeout(3_000);
  }
}

/** Gives the nodes a certificate that has two of its 30 days left. */
function ageCertificate(): void {
  const path = (name: string): string => join(site.demo.certificates, name);
  const read = (name: string): string => readFileSync(path(name), 'utf8');
  const identity = must(identityOf(new X509Certificate(read('node.crt'))), 'it names nodes');
  const dates = { startMs: nowMs - 28 * dayMs, endMs: nowMs + 2 * dayMs };
  const aged = issueFor(identity, dates, { certificate: read('ca.crt'), key: read('ca.key') });
  writeFileSync(path('node.crt'), aged.certificate);
  writeFileSync(path('node.key'), aged.key);
}

/** Calls the leader of shard 1 with a node's certificate. */
async function asNode(call: (caller: Caller) => Promise<unknown>): Promise<void> {
  const folder = join(site.folder, 'as-node');
  const from = (name: string) => join(site.demo.certificates, name);
  for (const name of ['ca.crt', 'node.crt', 'node.key']) {
    cpSync(from(name), join(folder, name.replace('node', 'tls')));
  }
  const machine = thisMachine();
  const channels = await openChannels(folder, 'any', machine);
  const dial = (address: string) =>
    new Caller(channels.client.shared(address).openSession(), machine);
  const callers = site.demo.endpoints.map(dial);
  await Promise.any(callers.map(call)).finally(() => {
    for (const caller of callers) caller.close();
    return channels.close();
  });
}

const strayPart = {
  home: 99,
  reads: { tracked: null },
  operations: [],
  ticket: null,
};

const incidents: Record<string, Incident> = {
  // First: after the restarts of the others, it fires for a node that flaps.
  ThemisNodeDown: { cause: () => site.stop(3) },
  // Before the restarts of the others, which change leaders too.
  ThemisLeadersFlap: { cause: stallNodes, looksBack: true },
  ThemisBudgetBurnsFast: burn,
  ThemisBudgetBurnsSlowly: burn,
  ThemisUnavailable: outage,
  ThemisDegraded: { cause: () => site.signal(3, 'SIGSTOP') },
  ThemisZoneCritical: { cause: () => restartInZone('a'), mend: () => restartInZone('c') },
  ThemisReplicaLags: { cause: () => site.signal(3, 'SIGSTOP') },
  ThemisCopyStalls: { cause: blockCopies, mend: async () => blockers().forEach(unlinkSync) },
  ThemisDiskFillsUp: { cause: () => withDisk({ kind: 'full' }), mend: workingDisk },
  ThemisDiskSlow: { cause: () => withDisk({ kind: 'slow', ms: 300 }), mend: workingDisk },
  ThemisStateDamaged: {
    cause: async () => {
      await site.stop(3);
      writeFileSync(join(site.folderOf(3), 'shards/group-1/state/CURRENT'), 'rot');
      await site.restart(3);
    },
    looksBack: true,
  },
  ThemisFileRepaired: {
    cause: async () => {
      await site.stop(3);
      writeFileSync(join(site.folderOf(3), 'superblock'), 'rot', { flag: 'r+' });
      await site.restart(3);
    },
    looksBack: true,
  },
  ThemisCertificateExpires: { cause: ageCertificate },
  ThemisArchiveLags: {
    cause: async () => {
      await beginArchive();
      renameSync(archive, `${archive}-away`);
      writeFileSync(archive, '');
    },
    mend: () => site.shell('rm "$ARCHIVE" && mv "$ARCHIVE-away" "$ARCHIVE"'),
  },
  ThemisArchiveGap: {
    cause: async () => {
      await beginArchive();
      await site.shell('rm "$ARCHIVE"/bases/*');
      await eventually(() => site.shell('themis archive status "$ARCHIVE"'));
    },
    looksBack: true,
  },
  ThemisArchiveFenced: {
    cause: async () => {
      await beginArchive('--restore', 'if-missing');
      const options = { archive, restore: 'if-missing', onEvent: () => undefined } as const;
      await eventually(async () => (await open(join(site.folder, 'successor'), options)).close());
    },
    restart: async () => {
      for (const node of [1, 2, 3]) {
        await site.restart(node, ['--dir', site.folderOf(node), '--archive', `${archive}-2`]);
      }
    },
  },
  ThemisPowerOffFails: {
    cause: async () => {
      writeFileSync(join(site.folder, 'fence.conf'), 'plug={port}\n');
      const agent = '--fence-agent /bin/false --fence-options fence.conf --fence-after-seconds 8';
      await restartAll(...agent.split(' '));
      await site.stop(3);
    },
    looksBack: true,
  },
  ThemisSagaParked: parkedSaga(),
  ThemisCommitStuck: {
    cause: () => asNode((caller) => caller.call(methods.prepareTracked, 1, 'stray', strayPart)),
    mend: () => {
      const ends = [{ transaction: 'stray', isCommitted: false }];
      return asNode((caller) => caller.call(methods.finishCommits, 1, ends));
    },
  },
  ThemisCallsFail: { cause: failCalls, mend: outage.restart, looksBack: true },
};

for (const [name, incident] of Object.entries(incidents)) {
  testIfWanted(`${name} fires, and its runbook ends healthy`, async () => {
    const firing = () => site.query(`ALERTS{alertname="${name}",alertstate="firing"}`);
    Object.assign(site.env, { NODE: 3, DIR: site.folderOf(3), ARCHIVE: archive, SAGA: 'order-1' });
    // Earlier incidents have burnt budget for hours to come.
    if (incident !== burn) await eventually(async () => assert.equal(await firing(), []));
    await incident.cause();
    await eventually(async () => assert.not.equal(await firing(), [], 'it fires'));
    for (const [at, block] of must(runbooks.get(name), 'a runbook').entries()) {
      for (const line of block) {
        if (!line.startsWith('systemctl restart')) await site.shell(line);
        else await (incident.restart?.() ?? site.restart(3));
      }
      if (at === 0) await incident.mend?.();
    }
    await site.whenHealthy();
    if (incident.looksBack) return;
    await eventually(async () => assert.equal(await firing(), [], 'it ends'));
  });
}

test('every alert has an incident', () => {
  assert.equal(Object.keys(incidents).sort(), alertNames.toSorted());
});

test.run();
