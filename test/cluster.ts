/**
 * `npm run test:cluster [-- words --seed n --seconds n]`: scenarios with nodes in processes of
 * their own, those whose names have all the words. `network` needs root, iproute2 and nftables,
 * and is skipped without. `isolation` runs each protocol under faults for the given time.
 */
import { inspect, parseArgs } from 'node:util';
import { play, scenarios } from './crash/node-scenarios.js';
import { runWithFaults } from './isolation/nodes/fault-run.js';
import { Hosts } from './network/hosts.js';
import { networkScenarios, playOnNetwork } from './network/network-scenarios.js';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seed: { type: 'string', default: String(Date.now() % 1_000_000) },
    seconds: { type: 'string', default: '60' },
  },
});
const [seed, seconds] = [Number(values.seed), Number(values.seconds)];
if (!Number.isSafeInteger(seed) || !(seconds > 0)) {
  throw new RangeError('--seed and --seconds need numbers');
}
// Listeners of `exit` remove what is left.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1));
const missing = Hosts.missing();
let [passed, failed, skipped] = [0, 0, 0];

async function tell(name: string, run: () => Promise<string>): Promise<void> {
  const began = performance.now();
  try {
    const did = await run();
    const took = ((performance.now() - began) / 1000).toFixed(1);
    passed++;
    console.log(`ok      ${took} s  ${name} (${did})`);
  } catch (error) {
    failed++;
    console.log(`FAIL    ${name}\n${inspect(error)}`);
  }
}

function isChosen([name]: readonly [string, unknown]): boolean {
  return positionals.every((word) => name.includes(word));
}

console.log(`seed ${seed}`);
for (const [name, scenario] of Object.entries(scenarios).filter(isChosen)) {
  await tell(name, async () => `${await play(scenario)} writes`);
}
for (const [name, scenario] of Object.entries(networkScenarios).filter(isChosen)) {
  if (missing === null) {
    await tell(name, () => playOnNetwork(scenario, seed));
  } else {
    skipped++;
    console.log(`skipped ${name}: ${missing}`);
  }
}
for (const protocol of ['two-phase', 'percolator', 'three-phase'] as const) {
  const name = `isolation: ${protocol}`;
  if (isChosen([name, protocol]))
    await tell(name, () => runWithFaults({ protocol, seconds, seed }));
}
console.log(`${passed} passed, ${failed} failed, ${skipped} skipped`);
process.exitCode = failed === 0 && passed + skipped > 0 ? 0 : 1;
