// The SDK's account and administration methods, bound to this page's server.

import { ManagementApi, type Ask } from '@hubbub/sdk';
import { useMemo } from 'react';
import { useEngine } from './use';

export const useManagement = (): ManagementApi => new ManagementApi(useEngine().client.auth.ask);

/** Binds one of the SDK's feature classes to the signed-in user: `useApi(ModerationApi)`. */
export function useApi<Api>(Feature: new (ask: Ask) => Api): Api {
  const { ask } = useEngine().client.auth;
  return useMemo(() => new Feature(ask), [Feature, ask]);
}
