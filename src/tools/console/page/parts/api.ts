/** Calls of the console's server, and views that follow its data. */
import { useEffect, useState } from 'preact/hooks';
import type { ConsoleFailure, ConsoleViews } from '../../model.ts';

export type ApiResult<T> =
  | { readonly value: T; readonly failure: null }
  | { readonly value: null; readonly failure: ConsoleFailure };

/** After a failure, `value` stays the last one that arrived, unless its subject is gone. */
export interface LiveView<T> {
  readonly value: T | null;
  readonly atMs: number;
  readonly failure: ConsoleFailure | null;
  /** It is refetched so rarely that the time at the top of the page does not hold for it. */
  readonly isSlow?: boolean;
}

/** Browser storage is separate per port, and the secret expires when the console exits. */
const secretName = 'themis-secret';
const refreshEvent = 'themis-refresh';
const viewsKeptMax = 32;
const freshMs = 10_000;
const retryMs = 5_000;
const slowMs = 5_000;
const lastViews = new Map<string, LiveView<unknown>>();

export const consoleEnded: ConsoleFailure = {
  code: 'THEMIS_CLOSED',
  message: 'The console does not answer. Is themis console still running?',
};

/** The console answers every view within 5 s, so after this long it counts as hung. */
const silentMs = 8_000;

/** A GET, or with a body a POST. */
export async function call<T>(path: string, body?: object): Promise<ApiResult<T>> {
  const headers = {
    Authorization: `Bearer ${localStorage.getItem(secretName)}`,
    'Content-Type': 'application/json',
  };
  try {
    const request =
      body === undefined
        ? { signal: AbortSignal.timeout(silentMs) }
        : { method: 'POST', body: JSON.stringify(body) };
    const response = await fetch(`api/${path}`, { headers, ...request });
    const value = await response.json();
    return response.ok ? { value, failure: null } : { value: null, failure: value.error };
  } catch {
    return { value: null, failure: consoleEnded };
  }
}

/** If the token was already used, this browser's earlier session stays valid. */
export async function signIn(token: string): Promise<void> {
  const { value } = await call<{ secret: string }>('session', { token });
  if (value !== null) localStorage.setItem(secretName, value.secret);
  lastViews.clear();
}

/** Makes all views refetch now. */
export function refreshViews(): void {
  dispatchEvent(new Event(refreshEvent));
}

/** Refetches `everyMs` after each response and at each navigation, while the tab is visible. */
export function useView<Name extends keyof ConsoleViews>(
  name: Name,
  everyMs: number,
  query: Readonly<Record<string, string>> = {},
): LiveView<ConsoleViews[Name]> {
  type View = LiveView<ConsoleViews[Name]>;
  const path = `${name}?${new URLSearchParams(query)}`;
  const [shown, show] = useState<{ path: string; view: View } | null>(null);
  const last = () => (lastViews.get(path) ?? { value: null, atMs: 0, failure: null }) as View;
  useEffect(() => {
    let round = 0;
    let timer = 0;
    const ask = async (): Promise<void> => {
      const own = ++round;
      clearTimeout(timer);
      if (document.hidden) return;
      const { value, failure } = await call<ConsoleViews[Name]>(path);
      if (own !== round) return;
      const isAnswer = failure === null || failure.code === 'THEMIS_KEY_NOT_FOUND';
      const answer = { value, failure, atMs: Date.now(), isSlow: everyMs > slowMs };
      const view = isAnswer ? answer : { ...last(), failure };
      lastViews.delete(path);
      lastViews.set(path, view);
      for (const old of [...lastViews.keys()].slice(0, -viewsKeptMax)) lastViews.delete(old);
      show({ path, view });
      timer = window.setTimeout(ask, failure === null ? everyMs : Math.min(everyMs, retryMs));
    };
    const events = [refreshEvent, 'visibilitychange'];
    for (const event of events) addEventListener(event, ask);
    void ask();
    return () => {
      round++;
      clearTimeout(timer);
      for (const event of events) removeEventListener(event, ask);
    };
  }, [path, everyMs, location.hash]);
  if (shown?.path === path) return shown.view;
  // Stale data is shown only with an error message, which states its age.
  return Date.now() - last().atMs < freshMs ? last() : { value: null, atMs: 0, failure: null };
}
