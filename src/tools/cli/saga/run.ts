/** themis saga list, show and resume. */
import { escapedLine, ThemisError } from '../../../runtime/base/index.ts';
import type { Answer, CliContext } from '../common/command.ts';
import { exitCodes } from '../common/exit-codes.ts';
import { queryStore, withStore } from '../common/with-store.ts';
import { type Pair, renderPairs, renderTable } from '../text/table.ts';

const titles = ['ID', 'SAGA', 'STATE', 'STEP', 'BEGUN'];

export async function list(context: CliContext): Promise<Answer> {
  const sagas = await queryStore(context, (store) => store.sagas.list({ sublevels: true }));
  if (sagas.length === 0) return { value: sagas, text: 'All sagas have ended.' };
  const rows = sagas.map(({ id, name, state, step, begunMs }) => {
    return [id, name, state, step ?? '', new Date(begunMs).toISOString()];
  });
  const parked = sagas.filter(({ state }) => state === 'parked');
  const reasons = parked.map(({ id, error }) => `${escapedLine(`${id} is parked: ${error}`)}\n`);
  return {
    value: sagas,
    text: renderTable(titles, rows) + reasons.join(''),
    exitCode: parked.length === 0 ? exitCodes.ok : exitCodes.unhealthy,
  };
}

export async function show(context: CliContext): Promise<Answer> {
  const [id = ''] = context.words;
  const saga = await queryStore(context, (store) => store.sagas.get(id));
  if (saga === undefined) {
    const message = `there is no saga ${JSON.stringify(id)}, or it ended more than a week ago`;
    throw new ThemisError('THEMIS_KEY_NOT_FOUND', message);
  }
  const { name, state, step, failures, error, errorCode, input, results, begunMs } = saga;
  const pairs: Pair[] = [
    ['saga', name],
    ['state', step === null ? state : `${state}, step ${step}`],
    ['begun', new Date(begunMs).toISOString()],
    ['input', JSON.stringify(input) ?? ''],
    ...Object.entries(results).map(([of, result]): Pair => {
      return [`result of ${of}`, JSON.stringify(result) ?? ''];
    }),
  ];
  if (failures > 0) pairs.push(['failures', String(failures)]);
  if (error !== null) pairs.push(['because', error]);
  if (errorCode !== null) pairs.push(['code', String(errorCode)]);
  return { value: saga, text: renderPairs(pairs, context.terminal.columns) };
}

export async function resume(context: CliContext): Promise<Answer> {
  const [id = ''] = context.words;
  const saga = await withStore(context, (store) => store.sagas.resume(id));
  const text = `${id} goes on with ${saga.step} where ${saga.name} is registered`;
  return { value: saga, isLine: true, text: escapedLine(text) };
}
