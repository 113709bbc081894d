/**
 * Writes the packs of these releases, each of which it builds from the git history first:
 *
 *   node test/release/folders/write.ts [--builds folder] <release>...
 *
 * Every store is killed under load. Its pack is checked in, and release-tests.ts opens it. A pack
 * that exists keeps its stores, and gets only the kinds that it lacks.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { childEnvironment } from '../../runner/execute.ts';
import { type Build, releaseBuild } from '../builds.ts';
import { bytesOf } from '../contents.ts';
import { command, NodeProcess } from '../processes.ts';
import {
  featuresOf,
  type Kind,
  kindsOf,
  nodeAddressesOf,
  packOf,
  releaseNamed,
} from './catalog.ts';
import { openPack, pack } from './pack.ts';

const writerProgram = fileURLToPath(new URL('./writer-child.ts', import.meta.url));
const attemptsMax = 4;

async function writeStore(build: Build, kind: Kind, folder: string): Promise<void> {
  mkdirSync(folder);
  if (kind === 'replicas') writeFileSync(join(folder, 'key'), bytesOf('key', 32), { mode: 0o600 });
  const nodes =
    kind === 'nodes' ? NodeProcess.threeAt(nodeAddressesOf(build.name), folder, []) : [];
  const endpoints = nodes.map(({ address }) => address);
  const kills = nodes.map((node) => () => node.kill());
  try {
    const flags = ['--peers', endpoints.join(','), '--shards', '2', '--insecure'];
    await Promise.all(nodes.map((node) => node.found(build, flags)));
    const words = [build.entry, build.name, kind, folder, ...endpoints];
    const writer = fork(writerProgram, words, { env: childEnvironment(process.env) });
    const exited = once(writer, 'exit');
    kills.unshift(async () => {
      writer.kill('SIGKILL');
      await exited;
    });
    const failure = () => exited.then(() => Promise.reject(new Error('The writer has failed.')));
    const message = () => Promise.race([once(writer, 'message'), failure()]);
    if (kind === 'nodes') {
      await message();
      await command(build, 'shard', 'split', '1', '--endpoints', endpoints.join(','), '--insecure');
      writer.send('split');
    }
    const [facts] = await message();
    writeFileSync(join(folder, 'facts.json'), JSON.stringify(facts));
  } finally {
    await Promise.all(kills.map((kill) => kill()));
  }
}

/** On a busy host, replicas lose their leaders, and a call of the writer fails. */
async function writeUntilDone(build: Build, kind: Kind, folder: string): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await writeStore(build, kind, folder);
      console.log(`${build.name}, ${kind}: written`);
      return;
    } catch (error) {
      if (attempt === attemptsMax) throw error;
      console.log(`${build.name}, ${kind}: ${error}`);
      rmSync(folder, { recursive: true });
    }
  }
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { builds: { type: 'string' } },
});
for (const name of positionals) {
  const build = releaseBuild(releaseNamed(name), values.builds && resolve(values.builds));
  const root = temporaryFolder();
  const existing = existsSync(packOf(name)) ? openPack(packOf(name)) : null;
  for (const kind of kindsOf(featuresOf(name))) {
    if (existing?.has(kind)) existing.unpack(kind, root);
    else await writeUntilDone(build, kind, join(root, kind));
  }
  pack(root, packOf(name));
  rmSync(root, { recursive: true });
  console.log(`${packOf(name)}: ${statSync(packOf(name)).size} bytes`);
}
