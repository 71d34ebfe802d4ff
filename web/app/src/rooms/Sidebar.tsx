// The room list: channels of the workspace, then conversations; what is unread stands out, drafts are marked.

import type { Room, SidebarSection } from '@hubbub/sdk';
import { memo, useMemo, useState, type MouseEvent, type ReactNode } from 'react';
import { Link, useLocation } from 'wouter';
import { Avatar, Tile } from '../components/Avatar';
import { Dialog } from '../components/Dialog';
import { Icon, Logo } from '../components/Icon';
import { attentionOf } from '../model/attention';
import { isDirectMessage, listed, roomName } from '../model/names';
import { canAddMembers, canBrowse, canCreateChannel } from '../model/permissions';
import { useRoomPreferences } from '../model/roomPreferences';
import { placesOf, useSections } from '../model/sections';
import { useApp } from '../model/state';
import { useEngine } from '../model/use';
import { NotificationOffer, RoomNotifications } from '../notify/lazy';
import { useHasDraft } from '../room/drafts';
import { optional } from '../shell/lazy';
import { slot } from '../shell/registry';
import type { Open } from './dialogs';
import { MarkAllRead } from './MarkAllRead';
import { toastError } from './useBusy';
import { VirtualRooms } from './VirtualRooms';
import { countOf, say } from '../words';
import { Shortcuts } from '../threads/lazy';

const Alerts = optional<object>(() => import('./Alerts'));
const parts = () => import('../sections/parts');
const UnreadPointers = optional(() => import('./UnreadPointers'));
const SectionMenu = optional(async () => ({ default: (await parts()).SectionMenu }));
const SectionTools = optional(async () => ({ default: (await parts()).SectionTools }));

/** Longer sections are virtualised. */
const PLAIN_ROWS_MAX = 100;

export function Sidebar({ onOpen }: { onOpen: (open: Open) => void }) {
  const rooms = useApp((state) => state.rooms);
  const people = useApp((state) => state.people);
  const workspace = useApp((state) => state.workspace);
  const me = useApp((state) => state.me);
  const greeted = useApp((state) => state.greeted);
  const [location] = useLocation();
  const { channels, talks } = useMemo(() => listed(rooms, workspace, people, me), [rooms, workspace, people, me]);
  const unread = [...channels, ...talks].filter((room) => attentionOf(room, {}).unread > 0);
  const preferences = useRoomPreferences();
  const sections = useSections((state) => state.sections).filter((section) => (section.workspace ?? null) === workspace);
  const placed = placesOf(sections, workspace);
  const placeOf = ({ state }: Room) => (preferences[state.room]?.favourite ? 'favourites' : placed.get(state.room));
  const roomsIn = (place: number | 'favourites') => [...channels, ...talks].filter((room) => placeOf(room) === place);
  const isOrdinary = (room: Room): boolean => placeOf(room) === undefined;
  const favourites = roomsIn('favourites');
  const [editing, setEditing] = useState<Room>();
  const edit = (event: MouseEvent): void => {
    const room = rooms[(event.target as Element).closest('[data-room]')?.getAttribute('data-room') ?? ''];
    if (!room || event.shiftKey) return;
    event.preventDefault();
    setEditing(room);
  };
  const here = /^\/r\/([^/]+)/.exec(location)?.[1];
  const current = rooms[workspace ?? '']?.state;
  const [scroller, setScroller] = useState<HTMLElement | null>(null);
  const empty = channels.length + talks.length === 0;
  const title = workspace && rooms[workspace] ? roomName(rooms[workspace], people) : 'Hubbub';
  return (
    <nav aria-label={say('rooms.title')} className="flex min-w-0 flex-1 flex-col border-line bg-panel md:w-72 md:flex-none md:border-e">
      <header className="flex h-14 shrink-0 items-center pe-2 ps-4">
        <h1 dir="auto" className="min-w-0 flex-1 truncate text-[1.0625rem] font-semibold tracking-tight">{title}</h1>
        {workspace && <Link href={`/workspace/${workspace}`} className="icon-btn" aria-label={say('workspace.settings')} title={say('workspace.settings')}><Icon name="gear" /></Link>}
        <MarkAllRead unread={unread} />
        <button type="button" className="icon-btn" aria-label={say('people.new')} title={say('people.new')} onClick={() => onOpen({ what: 'people' })}><Icon name="pen" /></button>
      </header>
      <button type="button" onClick={() => onOpen({ what: 'switch' })} className="mx-3 mb-2 flex min-h-9 items-center gap-2 rounded-lg border border-line bg-bg px-3 text-sm text-ink-3 hover:border-ink-3 pointer-coarse:min-h-11">
        <Icon name="search" size={16} />{say('rooms.jump')}<kbd dir="ltr" className="ms-auto hidden font-sans text-xs md:block">{/Mac/.test(navigator.platform) ? '⌘' : say('key.ctrl')} K</kbd>
      </button>
      <div className="mx-3 flex h-14 shrink-0 gap-1"><Shortcuts /></div>
      {current?.settings.archived && <p className="mx-3 rounded-lg bg-loud-soft px-3 py-2 text-sm text-loud">{say('join.archived')}</p>}
      <div className="relative flex min-h-0 flex-1 flex-col">
        <div ref={setScroller} onContextMenu={edit} className="relative min-h-0 flex-1 overflow-y-auto px-2 pb-4">
          <Alerts />
          {empty && !greeted ? <Skeleton /> : (
            <div>
              {favourites.length > 0 && <Section title={say('notify.favourites')} rooms={favourites} here={here} scroller={scroller} />}
              {sections.map((own, index) => <Section key={own.id} own={own} title={own.name} rooms={roomsIn(index)} here={here} scroller={scroller} actions={<SectionMenu section={own} />} />)}
              {(workspace || channels.length > 0) && (
                <Section title={say('channels')} rooms={channels.filter(isOrdinary)} here={here} scroller={scroller} actions={workspace && canBrowse(current) && (
                  <>
                    <button type="button" className="icon-btn size-8 pointer-coarse:size-11" aria-label={say('rooms.browse')} title={say('rooms.browse')} onClick={() => onOpen({ what: 'browse', workspace })}><Icon name="compass" size={18} /></button>
                    {canCreateChannel(current) && <button type="button" className="icon-btn size-8 pointer-coarse:size-11" aria-label={say('channel.new')} title={say('channel.new')} onClick={() => onOpen({ what: 'channel', workspace })}><Icon name="plus" size={18} /></button>}
                  </>
                )}>
                  {channels.length === 0 && workspace && canBrowse(current) && <Hint onClick={() => onOpen({ what: 'browse', workspace })}>{say('rooms.findChannel')}</Hint>}
                </Section>
              )}
              <Section title={say('rooms.messages')} rooms={talks.filter(isOrdinary)} here={here} scroller={scroller} actions={<button type="button" className="icon-btn size-8 pointer-coarse:size-11" aria-label={say('rooms.newDirect')} title={say('rooms.newDirect')} onClick={() => onOpen({ what: 'people' })}><Icon name="plus" size={18} /></button>}>
                {talks.length === 0 && <Hint onClick={() => onOpen({ what: 'people' })}>{say('rooms.write')}</Hint>}
              </Section>
              {workspace && canAddMembers(current) && <button type="button" className="mt-2 flex min-h-8 w-full items-center gap-3.5 rounded-lg ps-3 text-xs font-medium text-ink-3 hover:bg-hover pointer-coarse:min-h-11" onClick={() => onOpen({ what: 'inviteLink', workspace })}><Icon name="people" size={16} />{say('invites.people')}</button>}
              <SectionTools list={scroller} />
            </div>
          )}
        </div>
        {scroller && <UnreadPointers scroller={scroller} />}
      </div>
      {greeted && <NotificationOffer />}
      {editing && <Dialog title={roomName(editing, people)} onClose={() => setEditing(undefined)}><RoomNotifications view={{ room: editing }} /></Dialog>}
    </nav>
  );
}

interface SectionProps { own?: SidebarSection; title: string; rooms: readonly Room[]; here: string | undefined; scroller: HTMLElement | null; actions?: ReactNode; children?: ReactNode }

function Section({ own, title, rooms, here, scroller, actions, children }: SectionProps) {
  const { client } = useEngine();
  const [open, setOpen] = useState(true);
  const expanded = own ? !own.collapsed : open;
  const toggle = () => (own ? parts().then((loaded) => loaded.toggleSection(client, own), toastError) : setOpen(!open));
  const preferences = useRoomPreferences();
  // A collapsed section still shows the open room and unread rooms.
  const shown = expanded ? rooms : rooms.filter((room) => room.state.room === here || attentionOf(room, preferences).unread > 0);
  // For `UnreadPointers`.
  const marks = shown.map((room) => {
    const { unread, mentions } = attentionOf(room, preferences);
    return room.state.room === here ? '-' : mentions > 0 ? 'm' : unread > 0 ? 'u' : '-';
  });
  const line = (room: Room) => <Line room={room} here={room.state.room === here} />;
  return (
    <section aria-label={title} data-section={own?.id} className="mt-2 rounded-lg data-drop:bg-hover">
      <header className="flex items-center">
        <h2 className="min-w-0 flex-1 text-xs font-semibold tracking-wide text-ink-3">
          <button type="button" aria-expanded={expanded} className="flex min-h-8 w-full items-center gap-3.5 rounded-lg ps-3 hover:text-ink pointer-coarse:min-h-11" onClick={toggle}>
            <Icon name="chevron" size={16} className={expanded ? '' : '-rotate-90 rtl:rotate-90'} /><bdi className="truncate">{title}</bdi>
          </button>
        </h2>
        <div className="flex">{actions}</div>
      </header>
      <div data-rows={marks.join('')}>
        {shown.length > PLAIN_ROWS_MAX
          ? scroller && <VirtualRooms rooms={shown} current={here} scroller={scroller}>{line}</VirtualRooms>
          : <ul>{shown.map((room) => <li key={room.state.room}>{line(room)}</li>)}{expanded && children}</ul>}
      </div>
    </section>
  );
}

const Line = memo(function Line({ room, here }: { room: Room; here: boolean }) {
  const { state } = room;
  const id = state.room;
  const name = useApp((app) => roomName(room, app.people, app.members[id], app.me));
  const draft = useHasDraft(id) && !here;
  const preferences = useRoomPreferences();
  const { unread, mentions: loud } = attentionOf(room, preferences);
  const muted = preferences[id]?.muted;
  const fresh = unread > 0;
  return (
    <Link href={`/r/${id}`} data-room={id} aria-current={here ? 'page' : undefined} data-draft={draft || undefined} className={`flex min-h-9 items-center gap-2.5 rounded-lg px-2 transition-colors pointer-coarse:min-h-11 ${here ? 'bg-accent-soft text-accent-text' : 'hover:bg-hover'} ${fresh ? 'font-semibold text-ink' : here ? 'font-medium' : 'text-ink-2'}`}>
      <span className="flex w-6 shrink-0 items-center justify-center"><Face room={room} name={name} /></span>
      <span dir="auto" className="min-w-0 flex-1 truncate">{name}</span>
      {slot('roomBadge', { room: state })}
      {draft && <><Icon name="pen" size={14} className="text-ink-3" /><span className="sr-only">{say('rooms.draft')}</span></>}
      {muted && <><Icon name="bellOff" size={14} className="text-ink-3" /><span className="sr-only">{say('notify.muted')}</span></>}
      {loud > 0 ? <b data-mark="mention" className="min-w-5 rounded-full bg-loud px-1.5 text-center text-xs leading-5 font-semibold text-loud-ink tabular-nums">{countOf(loud, 99)}</b>
        : fresh && <b data-mark="unread" className="min-w-5 rounded-full bg-pressed px-1.5 text-center text-xs leading-5 font-semibold text-ink-2 tabular-nums">{countOf(unread, 99)}</b>}
      {fresh && <span className="sr-only">{say(loud > 0 && !isDirectMessage(state) ? 'rooms.mentions' : 'rooms.unread')}</span>}
    </Link>
  );
});

function Face({ room, name }: { room: Room; name: string }) {
  const { kind, peer, settings, room: id } = room.state;
  if (kind === 'direct' && peer) return <Avatar id={peer} size={24} dot ring="ring-panel" />;
  if (kind === 'group') return <Tile id={id} name={name} size={24} round />;
  return <Icon name={settings.public ? 'hash' : 'lock'} size={18} className="opacity-70" />;
}

function Hint({ onClick, children }: { onClick: () => void; children: ReactNode }) {
  return <li><button type="button" onClick={onClick} className="menu-item text-ink-3">{children}</button></li>;
}

function Skeleton() {
  return (
    <div role="status" aria-label={say('loading')} className="space-y-2 p-2">
      {[70, 52, 84, 60, 46].map((width) => <div key={width} className="pulse flex items-center gap-2.5 py-1"><i className="size-6 rounded-md bg-pressed" /><i className="h-3 rounded bg-pressed" style={{ width: `${width}%` }} /></div>)}
      <span className="sr-only"><Logo /></span>
    </div>
  );
}
