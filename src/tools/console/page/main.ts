/** The entry of the page: signs in with the token in the address, then shows the console. */
import { h, render } from 'preact';
import { signIn } from './parts/api.ts';
import { Shell } from './shell.ts';

async function start(): Promise<void> {
  const token = /^#token=(.*)$/.exec(location.hash)?.[1];
  if (token !== undefined) {
    history.replaceState(null, '', location.pathname);
    await signIn(token);
  }
  render(h(Shell, { key: token }), document.body);
}

// A browser does not reload the page when a new address differs only in its token.
addEventListener('hashchange', () => {
  if (location.hash.startsWith('#token=')) void start();
});
void start();
