/** themis transaction list, show and resolve. */
import { ThemisError } from '../../../runtime/base/index.ts';
import type { Answer, CliContext } from '../common/command.ts';
import { exitCodes } from '../common/exit-codes.ts';
import { queryStore, withStore } from '../common/with-store.ts';
import { renderPairs, renderTable } from '../text/table.ts';

const titles = ['ID', 'PROTOCOL', 'STATE', 'SHARDS', 'AGE', 'WAITING'];

export async function list(context: CliContext): Promise<Answer> {
  const transactions = await queryStore(context, (store) => {
    return store.transactions.list({ allowEmpty: true });
  });
  const rows = transactions.map(({ id, protocol, state, shards, ageMs, waiting }) => {
    return [id, protocol, state, shards.join(', '), `${ageMs} ms`, `${waiting}`];
  });
  const table = rows.length === 0 ? null : renderTable(titles, rows);
  const { missingShards } = transactions;
  if (missingShards.length === 0) {
    return { value: transactions, text: table ?? 'All transactions have ended.' };
  }
  context.terminal.note(
    `The list is incomplete: no answer from shard ${missingShards.join(', ')}.\n`,
  );
  const text = table ?? 'The other shards have no unfinished transactions.';
  return { value: transactions, text, exitCode: exitCodes.unhealthy };
}

export async function show(context: CliContext): Promise<Answer> {
  const [id = ''] = context.words;
  const transaction = await queryStore(context, (store) => store.transactions.get(id));
  if (transaction === undefined) {
    const message = `there is no transaction ${JSON.stringify(id)}, or it has ended`;
    throw new ThemisError('THEMIS_KEY_NOT_FOUND', message);
  }
  const { protocol, state, home, shards, ageMs, waiting } = transaction;
  const text = renderPairs(
    [
      ['protocol', protocol],
      ['state', state],
      ['decided by', `shard ${home}`],
      ['shards', shards.join(', ')],
      ['age', `${ageMs} ms`],
      ['waiting', `${waiting} reads and transactions`],
    ],
    context.terminal.columns,
  );
  return { value: transaction, text };
}

export async function resolve(context: CliContext): Promise<Answer> {
  const [id = ''] = context.words;
  const [outcome, { missingShards }] = await withStore(context, async ({ transactions }) => {
    return [await transactions.resolve(id), await transactions.list({ allowEmpty: true })] as const;
  });
  const text =
    missingShards.length === 0
      ? `${id} is ${outcome} in all of its shards`
      : `${id} is ${outcome}; a part in shard ${missingShards.join(', ')} ends when that answers`;
  return { value: { id, outcome }, isLine: true, text };
}
