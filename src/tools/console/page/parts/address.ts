/** The fragment of the page's address: `#keys?prefix=a`. A reload, a link and Back keep the place. */
import { useEffect, useState } from 'preact/hooks';

/** An empty setting is left out of the address. */
export type ViewQuery = Readonly<Record<string, string>>;

export function addressOf(view: string, settings: ViewQuery = {}): string {
  const query = new URLSearchParams(Object.entries(settings).filter(([, value]) => value !== ''));
  return query.size === 0 ? view : `${view}?${query}`;
}

export function go(view: string, settings: ViewQuery): void {
  location.hash = addressOf(view, settings);
}

export function useAddress(): { readonly view: string; readonly settings: ViewQuery } {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    const follow = (): void => setHash(location.hash);
    addEventListener('hashchange', follow);
    return () => removeEventListener('hashchange', follow);
  }, []);
  const [view = '', ...query] = hash.slice(1).split('?');
  return { view, settings: Object.fromEntries(new URLSearchParams(query.join('?'))) };
}
