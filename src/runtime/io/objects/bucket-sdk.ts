/** The AWS SDK's chain of credential providers. Only a process without keys loads this module. */
import type { Agent } from 'node:https';
import { defaultProvider } from '@aws-sdk/credential-provider-node';
import type { BucketKeys } from '../../config/index.ts';

const ignore = (): void => undefined;

/** The provider caches credentials, and renews them before they expire. */
export function providerChain(httpsAgent: Agent, region: string): () => Promise<BucketKeys> {
  return defaultProvider({
    // Otherwise the SDK reads the credentials file once in the life of a process.
    ignoreCache: true,
    // Otherwise it prints to the application's console.
    logger: { debug: ignore, info: ignore, warn: ignore, error: ignore },
    // STS and SSO are reached through the proxy and the authorities of the bucket.
    clientConfig: { requestHandler: { httpsAgent } },
    parentClientConfig: { region },
  });
}
