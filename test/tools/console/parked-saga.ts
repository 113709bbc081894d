/** Parks a saga whose last step fails until the returned function is called. */
import type { Themis } from '../../../src/api/database/index.ts';

export async function parkSaga(store: Themis, id: string): Promise<() => void> {
  let isRepaired = false;
  const ship = (): unknown => (isRepaired ? 'shipped' : 1n);
  store.registerSaga('parcel', { steps: [{ name: 'ship', isPivot: true, run: ship }] });
  // A result that JSON cannot hold parks a saga at its pivot; the rejection says so.
  await store.saga('parcel', {}, { id }).catch(() => undefined);
  return () => {
    isRepaired = true;
  };
}
