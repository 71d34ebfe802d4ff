// Loads how the signed-in user can sign in.

import { SecurityApi, type AccountSecurity, type SingleSignOn } from '@hubbub/sdk';
import { useApi } from '../model/api';
import { publicApi } from '../model/publicApi';
import { useLoad, type Loaded } from '../model/useLoad';

export interface SecurityStatus extends AccountSecurity {
  /** `linked`: whether the account has an identity at that provider. */
  providers: (SingleSignOn & { linked: boolean })[];
}

const withoutSlash = (url: string): string => url.replace(/\/+$/, '');

export function useSecurity(): Loaded<SecurityStatus> {
  const api = useApi(SecurityApi);
  return useLoad('security', async () => {
    const [status, { providers }] = await Promise.all([api.status(), publicApi().signInProviders()]);
    const issuers = new Set(status.identities.map(({ issuer }) => withoutSlash(issuer)));
    return { ...status, providers: providers.map((sso) => ({ ...sso, linked: issuers.has(withoutSlash(sso.issuer)) })) };
  });
}
