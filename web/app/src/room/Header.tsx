// A room's name and topic, who is here, and what can be opened beside it.

import { ASSISTANT_USER } from '@hubbub/sdk';
import { useState } from 'react';
import { Avatar, statusOf, Tile } from '../components/Avatar';
import { Icon } from '../components/Icon';
import { roomName } from '../model/names';
import { useApp } from '../model/state';
import { agoOf } from '../model/times';
import { useFreshProfile, useHere } from '../model/use';
import type { Open } from '../rooms/dialogs';
import { Boundary } from '../shell/Boundary';
import { lazy } from '../shell/lazy';
import { slot, wrapped } from '../shell/registry';
import { HeaderTools } from './HeaderTools';
import type { View } from './useRoom';
import { say } from '../words';

const DatePicker = lazy(() => import('./DatePicker'));

/** `members`, `pins`, `thread`, or the name of a registered panel. */
export type PanelName = string;

interface HeaderProps { view: View; panel: PanelName | null; onPanel: (panel: PanelName | null) => void; onBack: () => void; onDate: (at: number) => void; onOpen: (open: Open) => void }

export function Header({ view, panel, onPanel, onBack, onDate, onOpen }: HeaderProps) {
  const { room } = view;
  const { kind, settings, peer, room: id } = room.state;
  const name = useApp((state) => roomName(room, state.people, state.members[id], state.me));
  const [date, setDate] = useState<DOMRect | null>(null);
  return (
    <header className="@container flex h-14 shrink-0 items-center gap-1 border-b border-line pe-2 ps-2 md:ps-5">
      <button type="button" className="icon-btn md:hidden" aria-label={say('header.back')} onClick={onBack}><Icon name="back" /></button>
      <button type="button" className="flex min-h-11 min-w-0 items-center gap-2.5 rounded-lg px-1.5 text-start hover:bg-hover" title={say('header.about')} onClick={() => onOpen({ what: 'room', room: id })}>
        {kind === 'direct' && peer ? <Avatar id={peer} size={32} dot /> : kind === 'group' ? <Tile id={id} name={name} size={32} round /> : <>{wrapped('picture', { of: `rooms/${id}`, className: 'size-8 rounded-lg' })}<Icon name={settings.public ? 'hash' : 'lock'} className="text-ink-3" /></>}
        <span className="min-w-0">
          <h1 dir="auto" className="truncate text-base leading-tight font-semibold tracking-tight">{name}</h1>
          <span dir="auto" className="block truncate text-xs text-ink-2"><Under view={view} /></span>
        </span>
      </button>
      {slot('roomBadge', { room: room.state })}
      <HeaderTools room={room.state} name={name} panel={panel} onPanel={onPanel} onDate={setDate} onDetails={() => onOpen({ what: 'room', room: id })} />
      {date && <Boundary><DatePicker anchor={date} onClose={() => setDate(null)} onDate={onDate} /></Boundary>}
    </header>
  );
}

function Under({ view }: { view: View }) {
  const { kind, settings, peer, room, members } = view.room.state;
  const online = useApp((state) => state.online[room]);
  const here = useHere(kind === 'direct' ? peer : null);
  const { status_text: status, disabled } = useFreshProfile(peer) ?? {};
  if (disabled) return say('profile.disabled');
  // The assistant has no connection, so its presence would always read as offline.
  if (peer === ASSISTANT_USER) return null;
  if (kind === 'direct') {
    const presence = here?.status === 'offline' && here.last_seen ? say('header.last', { when: agoOf(here.last_seen) }) : statusOf(here?.status ?? 'offline');
    return <>{presence}{status && <> · <bdi>{status}</bdi></>}</>;
  }
  return settings.topic || (online ? say('header.here', { online, members }) : say('header.members', { count: members }));
}
