// The channels of a workspace that the user can join or open.

import { useEffect, useEffectEvent, useState, type ReactNode } from 'react';
import { useLocation } from 'wouter';
import { Dialog } from '../components/Dialog';
import { ErrorText } from '../components/Form';
import { Icon } from '../components/Icon';
import { SearchField } from '../components/List';
import { visibleChannels } from '../model/channels';
import { canCreateChannel } from '../model/permissions';
import { useApp } from '../model/state';
import { useEngine } from '../model/use';
import { useLive } from '../model/useLive';
import { say } from '../words';
import { ChannelList } from './ChannelList';
import { useBusy } from './useBusy';

const REFRESH_MS = 3_000;
/** Long lists take many requests, so they refresh less often. */
const REFRESH_MS_PER_CHANNEL = 15;

export function Browse({ workspace, onClose, onNew }: { workspace: string; onClose: () => void; onNew: () => void }): ReactNode {
  const { client } = useEngine();
  const [, go] = useLocation();
  const canCreate = useApp((state) => canCreateChannel(state.rooms[workspace]?.state));
  const channels = useLive(workspace, () => visibleChannels(client, workspace));
  const [query, setQuery] = useState('');
  const { busy, error, run } = useBusy();
  const refresh = useEffectEvent(channels.reload);
  // A new channel takes a moment to appear in the server's list.
  useEffect(() => {
    if (!channels.data) return undefined;
    const timer = setTimeout(() => refresh(), Math.max(REFRESH_MS, channels.data.length * REFRESH_MS_PER_CHANNEL));
    return () => clearTimeout(timer);
  }, [channels.data]);
  const open = (room: string, joined: boolean): void =>
    void run(async () => {
      if (!joined) await client.now(room, { join: {} });
      onClose();
      go(`/r/${room}`);
    });
  return (
    <Dialog title={say('channels')} wide top onClose={onClose}>
      <div className="space-y-3">
        <div className="flex gap-2">
          <SearchField label={say('browse.find')} value={query} onChange={setQuery} />
          {canCreate && (
            <button type="button" className="btn btn-quiet" onClick={onNew}>
              <Icon name="plus" size={18} />
              {say('browse.new')}
            </button>
          )}
        </div>
        <ErrorText>{error}</ErrorText>
        <ChannelList channels={channels} query={query}>
          {({ room, joined, settings }) =>
            (joined || !settings.archived) && (
              <button
                type="button"
                className={`btn ${joined ? 'btn-quiet' : 'btn-accent'}`}
                aria-label={say(joined ? 'browse.openNamed' : 'browse.joinNamed', { name: settings.name ?? '' })}
                disabled={busy}
                onClick={() => open(room, joined)}
              >
                {say(joined ? 'browse.open' : 'browse.join')}
              </button>
            )
          }
        </ChannelList>
      </div>
    </Dialog>
  );
}
