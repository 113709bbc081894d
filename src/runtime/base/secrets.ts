/**
 * Masks the secrets that users put into URLs and options. Errors, warnings and events all pass
 * through here, because any of them may repeat such a value and end in a log.
 */
const mask = '***';

/** A path has lost one slash of its URL. A password may contain `/` and `@`; a port is none. */
const login = /(?<=\w\w:\/\/?)(?!\/)(?:[^\s/:@]{0,256}:(?!\d+\/)\S{0,1024}|[^\s/]{1,1024})(?=@)/g;
const parameter =
  /(?<=(?:password|pwd|secret|token|signature|(?:access|api|secret)_?key)=)[^\s&;"']+/gi;
const privateKey = /(?<=PRIVATE KEY-----)(?:[\w+/=\s]|\\[rn]){16,}/g;

export function withoutSecrets(text: string): string {
  if (!/[@=]|-----/.test(text)) return text;
  return text.replace(privateKey, mask).replace(login, mask).replace(parameter, mask);
}
