// Loads how the signed-in user can sign in.

import { SecurityApi, type AccountSecurity, type SingleSignOn } from '@hubbub/sdk';
import { publicApi, useApi } from '../model/api';
import { useLoad, type Loaded } from '../model/useLoad';

export interface SecurityStatus extends AccountSecurity {
  sso: SingleSignOn | undefined;
  /** Whether the account has an identity at the single sign-on provider. */
  linked: boolean;
}

const withoutSlash = (url: string): string => url.replace(/\/+$/, '');

export function useSecurity(): Loaded<SecurityStatus> {
  const api = useApi(SecurityApi);
  return useLoad('security', async () => {
    const [status, { sso }] = await Promise.all([api.status(), publicApi().serverInfo()]);
    return { ...status, sso, linked: status.identities.some(({ issuer }) => sso && withoutSlash(issuer) === withoutSlash(sso.issuer)) };
  });
}
