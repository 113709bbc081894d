/** Uses a database in memory, prints what it took from the machine, and leaves it open. */
import { createHook } from 'node:async_hooks';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { text } from 'node:stream/consumers';

const used = new Set<string>();
process.dlopen = (_, path) => {
  throw new RangeError(`the addon ${path} is loaded`);
};
process.on('worker', () => used.add('a thread'));
const { openMemory } = await import('../../../../src/index.ts');
// The first open loads further modules.
await (await openMemory()).close();

// From here on: loading the package reads its own files.
for (const [name, call] of Object.entries(fs)) {
  if (typeof call !== 'function' || !name.endsWith('Sync')) continue;
  const recorded =
    (original: object) =>
    (...args: unknown[]) => {
      used.add(`${name} ${args[0]}`);
      return Reflect.apply(original as typeof call, fs, args);
    };
  const native = name === 'realpathSync' ? recorded(fs.realpathSync.native) : undefined;
  Reflect.set(fs, name, Object.assign(recorded(call), { native }));
}
syncBuiltinESMExports();
const hook = createHook({
  init: (_, type) => void (/^(FS|FILE|WORKER|PIPE|TCP)/.test(type) && used.add(type)),
});
hook.enable();

const db = await openMemory();
await db.put('small', 'v', { ttlMs: 3_600_000 });
await db.put('large', 'x'.repeat(200_000));
await text(db.getStream('large'));
await db.update('small', () => 'w');
await db.watch({ since: 0 }).next();
await db.lease('lock');
db.registerSaga('saga', { steps: [{ name: 'step', run: () => 1 }] });
await db.saga('saga', null, { id: '1' });
await Promise.all([
  db.takeSnapshot(),
  db.scrub(),
  db.contents(),
  db.info(),
  db.slo(),
  db.capacity(),
]);
const { verdict, caveats } = await db.health();
hook.disable();
console.log(JSON.stringify({ used: [...used], verdict, caveats }));
