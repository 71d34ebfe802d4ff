// Ctrl or ⌘ K: a few letters of a room or a person, Enter goes there.

import type { Profile } from '@hubbub/sdk';
import { useMemo, useState } from 'react';
import { useLocation } from 'wouter';
import { Avatar, Tile } from '../components/Avatar';
import { Dialog } from '../components/Dialog';
import { Icon } from '../components/Icon';
import { score } from '../model/compose';
import { openDirectRoom } from '../model/direct';
import { markOf, roomName } from '../model/names';
import { queryKey, rankPerson, searchKey, useDirectory } from '../model/search';
import { getApp, toast, useApp } from '../model/state';
import { useEngine } from '../model/use';
import { numberOf, say } from '../words';
import { sentence } from '../words/errors';

interface Found { key: string; name: string; room?: string; user?: string; icon: 'hash' | 'lock' | 'tile' | 'person'; unread: number; note?: string }
const SHOWN_MAX = 12;

export function Switcher({ onClose }: { onClose: () => void }) {
  const engine = useEngine();
  const [, go] = useLocation();
  const [query, setQuery] = useState('');
  const [at, setAt] = useState(0);
  const greeted = useApp((state) => state.greeted);
  const rooms = useMemo(indexRooms, [greeted]);
  const fromServer = useDirectory(query.startsWith('#') ? '' : query).data;
  const found = useMemo(() => find(rooms, queryKey(query), fromServer), [rooms, query, fromServer]);
  const open = async (target: Found | undefined) => {
    if (!target) return;
    try {
      const room = target.room ?? await openDirectRoom(engine, target.user!);
      onClose();
      go(`/r/${room}`);
    } catch (failed) {
      toast(sentence(failed));
    }
  };
  const onKey = (event: React.KeyboardEvent) => {
    if (event.key === 'ArrowDown') { event.preventDefault(); setAt(Math.min(at + 1, found.length - 1)); }
    if (event.key === 'ArrowUp') { event.preventDefault(); setAt(Math.max(at - 1, 0)); }
    if (event.key === 'Enter' && !event.nativeEvent.isComposing) { event.preventDefault(); void open(found[at]); }
  };
  return (
    <Dialog title={say('switch.title')} top onClose={onClose}>
      <input data-first className="field" role="combobox" aria-expanded aria-controls="switcher" aria-activedescendant={found[at] ? `switcher-${at}` : undefined} dir="auto" aria-label={say('switch.field')} placeholder={say('switch.field')} value={query} onChange={(event) => { setQuery(event.target.value); setAt(0); }} onKeyDown={onKey} />
      <ul id="switcher" role="listbox" aria-label={say('switch.list')} className="mt-2 min-h-40">
        {found.map((each, i) => (
          <li key={each.key} id={`switcher-${i}`} role="option" aria-selected={i === at} onPointerMove={() => setAt(i)} onClick={() => void open(each)} className={`menu-item cursor-pointer ${i === at ? 'bg-accent-soft text-accent-text' : ''}`}>
            {each.icon === 'person' ? <Avatar id={each.user!} size={24} /> : each.icon === 'tile' ? <Tile id={each.room!} name={each.name} size={24} round /> : <span className="flex w-6 justify-center"><Icon name={each.icon} size={18} /></span>}
            <span dir="auto" className="min-w-0 flex-1 truncate">{each.name}</span>
            {each.note && <span dir="auto" className="max-w-2/5 truncate text-xs text-ink-2">{each.note}</span>}
            {each.unread > 0 && <span className="text-xs font-semibold">{numberOf(each.unread)}</span>}
          </li>
        ))}
        {found.length === 0 && <li role="option" aria-selected={false} aria-disabled className="p-3 text-sm text-ink-3">{say('switch.none')}</li>}
      </ul>
    </Dialog>
  );
}

interface Indexed extends Found { terms: string[] }

/** All rooms, most recently active first. Built once, so that a keystroke only has to match. */
function indexRooms(): Indexed[] {
  const { rooms, people, members, me, workspace } = getApp();
  return Object.values(rooms).filter(({ state }) => state.kind !== 'workspace').sort((a, b) => b.state.at - a.state.at).map((room) => {
    const { kind, peer, settings, room: id } = room.state;
    const name = roomName(room, people, members[id], me);
    const note = settings.archived ? say('archive.badge') : settings.workspace === workspace ? undefined : rooms[settings.workspace ?? '']?.state.settings.name;
    const icon = kind === 'direct' ? 'person' : kind === 'group' ? 'tile' : settings.public ? 'hash' : 'lock';
    return { key: id, name, note, room: id, user: peer, icon, unread: markOf(room).unread, terms: peer ? [searchKey(name), people[peer]?.name ?? ''] : [searchKey(name)] };
  });
}

function find(rooms: readonly Indexed[], query: string, fromServer: readonly Profile[] | undefined): Found[] {
  const { people, me } = getApp();
  const byRank: Found[][] = [];
  const listedUsers = new Set<string | undefined>([me]);
  const add = (rank: number, found: Found): void => {
    if (rank === 0) return;
    listedUsers.add(found.user);
    if ((byRank[rank] ??= []).length < SHOWN_MAX) byRank[rank].push(found);
  };
  for (const room of rooms) add(query ? score(query, ...room.terms) : room.unread > 0 ? 2 : 1, room);
  for (const person of query ? Object.values(people) : []) {
    if (!listedUsers.has(person.id)) add(rankPerson(query, person, fromServer), { key: person.id, name: person.display || person.name, note: `@${person.name}`, user: person.id, icon: 'person', unread: 0 });
  }
  return byRank.reverse().flat().slice(0, SHOWN_MAX);
}
