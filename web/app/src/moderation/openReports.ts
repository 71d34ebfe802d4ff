// The number of open reports in each queue that the user moderates.

import { ModerationApi, watchSignal, type ModerationScope } from '@hubbub/sdk';
import { useEffect } from 'react';
import { create } from 'zustand';
import { useApi } from '../model/api';
import { canManage } from '../model/permissions';
import { useApp, type State } from '../model/state';
import { useEngine } from '../model/use';

/** Each queue costs a request per connection. Further queues are counted when they are opened or get a report. */
const PRELOADED_MAX = 20;

const useCounts = create<Readonly<Record<ModerationScope, number>>>(() => ({}));

export const setOpenReports = (scope: ModerationScope, open: number): void => useCounts.setState({ [scope]: open });

function moderatedScopes({ admin, rooms }: State): ModerationScope[] {
  const workspaces = Object.values(rooms).filter(({ state }) => state.kind === 'workspace' && canManage(state));
  return [...(admin ? ['server'] : []), ...workspaces.map(({ state }) => state.room)];
}

/** Keeps the counts current, and returns the queues that have open reports. */
export function useOpenReports(): [scope: ModerationScope, open: number][] {
  const { client } = useEngine();
  const api = useApi(ModerationApi);
  const online = useApp((state) => state.greeted && state.connection === 'open');
  const scopes = useApp((state) => moderatedScopes(state).join());
  useEffect(() => {
    if (!online || !scopes) return undefined;
    const latest = new Map<ModerationScope, object>();
    // Listing the server's queue also subscribes an administrator to its alerts.
    const count = async (scope: ModerationScope): Promise<void> => {
      const request = api.reports(scope, { limit: 1 }).catch(() => undefined);
      latest.set(scope, request);
      const page = await request;
      if (page && latest.get(scope) === request) setOpenReports(scope, page.open);
    };
    for (const scope of scopes.split(',', PRELOADED_MAX)) void count(scope);
    const stop = watchSignal(client, 'reports', ({ data }) => void count(data));
    return () => {
      stop();
      latest.clear();
    };
  }, [api, client, online, scopes]);
  const counts = useCounts();
  return scopes.split(',').flatMap((scope) => (counts[scope] ? [[scope, counts[scope]]] : []));
}
