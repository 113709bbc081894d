/** The rule of `update` for schemas that alter stored values, and the sample of an opening. */
import { deepStrictEqual } from 'node:assert';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { z } from 'zod';
import { openMemory, type StandardSchema, type ThemisError } from '../../../src/index.ts';
import { outputOfUpdate } from '../../../src/modules/collection/update-rule.ts';

const named = z.object({ name: z.string() });
const fold = (name: string) => name.toLowerCase().replace('ö', 'o');
const derived = (base: z.ZodType<{ name: string }>) =>
  base.transform((town) => ({ ...town, field: fold(town.name) }));
const withField = (field: z.ZodType) => named.extend({ field });

async function fieldAfter(
  schema: StandardSchema<unknown>,
  field: unknown,
  changes: object,
): Promise<unknown> {
  const stored = () => ({ name: 'Köln', field });
  return outputOfUpdate(schema, stored, { ...stored(), ...changes }).then(
    (record) => Object(record).field,
    ({ code, message }: ThemisError) => (message.includes('option computed') ? code : message),
  );
}

test('an update keeps a field only if its schema strips it or transforms it again', async () => {
  const refusal = 'THEMIS_RECORD_INVALID';
  let salt = 0;
  const marked = z.object({ name: z.string().transform((name) => `#${name}`) });
  const repeated = marked
    .extend({ times: z.number().optional() })
    .transform((town) => ({ ...town, field: town.name.repeat(town.times ?? 1) }));
  const rows: [schema: z.ZodType, stored: unknown, changes: object, wanted: unknown][] = [
    [derived(named), 'köln', { name: 'Koln' }, 'koln'],
    [derived(named), 'köln', { name: 'Ulm' }, 'ulm'],
    [derived(withField(z.string())), 'köln', { name: 'Ulm' }, 'ulm'],
    [derived(named.loose()), 'koln', { name: 'Ulm' }, 'ulm'],
    [derived(named.loose()), 'köln', { name: 'Koln' }, refusal],
    [named, 'unknown', {}, 'unknown'],
    [named.transform((town) => ({ ...town, field: `id${salt++}` })), 'id', {}, refusal],
    [withField(z.object({})), { unknown: 1 }, {}, { unknown: 1 }],
    [
      withField(
        z
          .number()
          .default(0)
          .transform((whole) => whole * 100),
      ),
      3e9,
      {},
      3e9,
    ],
    [withField(z.string().transform((text) => `#${text}`)), '#a', { field: 'b' }, refusal],
    [
      withField(
        z
          .string()
          .default('')
          .transform((text) => `${salt++}${text}`),
      ),
      '#a',
      {},
      refusal,
    ],
    [withField(z.preprocess((text) => text === 'on', z.boolean())), true, {}, true],
    [withField(z.string().trim()), ' a', {}, ' a'],
    [withField(z.string().trim()), ' a', { field: ' b' }, 'b'],
    [withField(z.number().transform((whole) => whole * 100)), 0, { field: 50 }, refusal],
    [withField(z.number().transform(Math.round)), 0, { field: 1.4 }, 1],
    [derived(marked), 'koln', {}, 'koln'],
    [repeated, 'Köln', { times: 2 }, refusal],
  ];
  for (const [at, [schema, stored, changes, wanted]] of rows.entries()) {
    assert.equal(await fieldAfter(schema, stored, changes), wanted, `row ${at}`);
  }
});

test('an update keeps the nested fields that its schema strips', async () => {
  const refusal = 'THEMIS_RECORD_INVALID';
  const part = z.object({ a: z.string().trim() });
  const [one, two] = [
    { a: '1', added: 1 },
    { a: '2', added: 2 },
  ];
  const sorted = z.array(part).transform((all) => all.toSorted((x, y) => x.a.localeCompare(y.a)));
  const lists = z.object({ from: z.array(part), to: z.array(part) });
  const lenient = part.extend({ b: z.literal('old').catch('old') });
  const mapOf = (value: object) => new Map([[1, value]]);
  const either = z.union([z.object({ a: z.literal('1'), added: z.number() }), part]);
  const rows: [field: z.ZodType, stored: unknown, given: unknown, wanted: unknown][] = [
    [part, one, { ...one, a: ' x' }, { a: 'x', added: 1 }],
    [part, one, { a: 'x' }, { a: 'x' }],
    [part, one, { ...one, added: 5 }, refusal],
    [z.object({ part }), { part: one }, { part: { ...one, a: 'x' } }, { part: { ...one, a: 'x' } }],
    [z.array(part), [one, two], [two, { a: 'x' }, one], [two, { a: 'x' }, one]],
    [z.array(part), [one, two], [{ ...two, a: 'x' }], [{ ...two, a: 'x' }]],
    [lists, { from: [one, two], to: [] }, { from: [two], to: [one] }, { from: [two], to: [one] }],
    [z.map(z.number(), part), mapOf(one), mapOf({ ...one, a: 'x' }), mapOf({ ...one, a: 'x' })],
    [z.set(part), new Set([one]), new Set([one, { a: 'x' }]), new Set([one, { a: 'x' }])],
    [lenient, { ...one, b: 'new' }, { ...one, a: 'x', b: 'new' }, { ...one, a: 'x', b: 'new' }],
    [sorted, [one, two], [two, one], refusal],
    [either, one, { ...one, a: 'x' }, { a: 'x' }],
  ];
  for (const [at, [schema, stored, field, wanted]] of rows.entries())
    deepStrictEqual(await fieldAfter(withField(schema), stored, { field }), wanted, `row ${at}`);
});

test('an update derives no field from a value that was transformed twice', async () => {
  const priced = z.object({
    cents: z.number().transform((whole) => whole * 100),
    count: z.number(),
  });
  const formulas = [
    (total: number) => total,
    (total: number) => total > 1_000,
    (total: number) => Math.min(total, 1_000),
  ];
  for (const formula of formulas) {
    const schema = priced.transform((line) => ({
      ...line,
      field: formula(line.cents * line.count),
    }));
    for (const count of [0, 3, 9]) {
      const stored = () => schema.parse({ cents: 2, count });
      const updated = await outputOfUpdate(schema, stored, { ...stored(), count: 3 }).catch(
        ({ code }: ThemisError) => code,
      );
      const right = schema.parse({ cents: 2, count: 3 });
      assert.equal(
        updated,
        right.field === stored().field ? right : 'THEMIS_RECORD_INVALID',
        `${formula} of ${count}`,
      );
    }
  }
});

test('an update stores the time that its schema sets, whenever the clock advances', async () => {
  const startMs = Date.UTC(2030, 0);
  const date = (ms: number) => new Date(ms);
  const text = (ms: number) => new Date(ms).toISOString();
  const nested = (ms: number) => ({ by: 'ada', ms });
  for (const stamp of [date, text, nested]) {
    for (const base of [named, named.loose()]) {
      for (let runsPerMs = 1; runsPerMs <= 6; runsPerMs++) {
        let runs = -1;
        const schema = base.transform((town) => ({
          ...town,
          field: stamp(startMs + Math.floor(++runs / runsPerMs)),
        }));
        assert.equal(await fieldAfter(schema, stamp(startMs - 1), {}), stamp(startMs));
      }
    }
  }
});

test('an opening refuses records that lack a value, with the field and the fix', async () => {
  await using db = await openMemory();
  const records = Array.from({ length: 100 }, (_, id) => ({
    id,
    at: '2030',
    home: {},
    age: id < 99 ? id : null,
  }));
  await (await db.collection('sampled', { key: ['id'] })).putMany(records);
  const base = z.object({ id: z.number() });
  let checks = 0;
  const lacks = (what: string) => `THEMIS_RECORD_INVALID.* lacks ${what}`;
  const rows: [options: object, wanted: string | null][] = [
    [{ schema: base.refine(() => ++checks) }, null],
    [
      {
        schema: base.extend({
          at: z.string().transform((text) => `${text}!`),
          role: z.string().optional(),
        }),
      },
      null,
    ],
    [{ schema: base.extend({ role: z.string().default('member') }) }, lacks('role')],
    [
      { schema: base.extend({ home: z.object({ zip: z.string().default('') }) }) },
      lacks('home.zip'),
    ],
    [{ schema: base.extend({ at: z.coerce.date() }) }, lacks('at')],
    [{ schema: base.extend({ role: z.string() }) }, 'THEMIS_RECORD_INVALID.* at role'],
    [{ schema: base.extend({ age: z.number() }) }, 'warning.* fails its schema at age'],
    [{ computed: { search: () => '' } }, lacks('the computed field search')],
  ];
  const { emitWarning } = process;
  for (const [options, wanted] of rows) {
    const said: string[] = [];
    process.emitWarning = (message) => void said.push(`warning: ${message}`);
    await db
      .collection('sampled', { key: ['id'], ...options })
      .catch(({ code, message }) => said.push(`${code}: ${message}`))
      .finally(() => Object.assign(process, { emitWarning }));
    assert.match(
      said.join(),
      new RegExp(wanted === null ? '^$' : `^${wanted}.*migrations: \\{ 1: `),
    );
  }
  assert.is(checks, 32);
});

test('only migrations and computed fields write the formats that 0.3.0 refuses', async () => {
  await using db = await openMemory();
  const rows: [options: object, format: number, value: RegExp][] = [
    [{ migrations: {}, computed: {} }, 1, /^8248.{16}a162696401$/],
    [{ computed: { a: () => 2 } }, 2, /^8248.{16}a262696401616102$/],
    [{ migrations: { 1: Object, 2: { defaults: {} } } }, 2, /^8448.{16}a162696401190002190001$/],
  ];
  for (const [at, [options, format, value]] of rows.entries()) {
    const items = await db.collection(`${at}`, {
      key: ['id'],
      indexes: { byId: ['id'] },
      ...options,
    });
    await items.put({ id: 1 });
    await items.dropIndex('byId');
    assert.is(JSON.parse((await db.get(`!$!${at}`)) ?? '').format, format);
    assert.match(`${await db.values({ prefix: `!$${at}!`, valueEncoding: 'hex' }).all()}`, value);
  }
});

test.run();
