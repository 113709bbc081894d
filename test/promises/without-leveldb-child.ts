/** Prints the health of a store in each form, as JSON, after a write and a reopening. */
import { Site } from './forms.js';

const outcomes = [];
for (const form of ['plain', 'replicas', 'connect'] as const) {
  const site = await Site.start(form);
  try {
    await site.db.put('key', form);
    const db = await site.reopen();
    const { caveats } = await db.health();
    outcomes.push({ value: await db.get('key'), caveats });
  } finally {
    await site.close();
  }
}
console.log(JSON.stringify(outcomes));
