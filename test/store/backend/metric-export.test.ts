/** The text of the metrics. */
import { Registry } from 'prom-client';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { scrapeOf, scrapeText } from '../../../src/store/backend/metric-export.js';
import { familyOf, gaugeOf, MetricsArena } from '../../../src/telemetry/index.js';

test('the text is the one that prom-client writes, however many ticks it takes', async () => {
  const arena = new MetricsArena();
  for (let shard = 0; shard < 200; shard++) {
    arena.histogram('themis_some_seconds', 'Times.', [1e-7, 2], { shard: `${shard}` }).observe(1);
  }
  const scrape = scrapeOf(arena, [
    gaugeOf('themis_unknown_bytes', 'A "help" with \\ and\na break.'),
    gaugeOf('themis_endless_bytes', 'Without labels.', Infinity),
    familyOf('themis_odd_total', 'Labels.', [[{ a: 'x"\\\n}', b: '' }, -Infinity]]),
  ]);
  const registry = new Registry();
  for (const [name, get] of scrape) registry.registerMetric({ name, get } as never);
  assert.fixture(await scrapeText(scrape), await registry.metrics());
});

test.run();
