// The search field and list that choose a conversation or a person.

import type { RoomId, RoomState } from '@hubbub/sdk';
import { useEffect, useId, useMemo, useState, type KeyboardEvent, type ReactNode } from 'react';
import { Avatar, Tile } from '../components/Avatar';
import { Icon } from '../components/Icon';
import { WORD_START } from '../model/compose';
import { openDirectRoom } from '../model/direct';
import type { Engine } from '../model/engine';
import { queryKey, useDirectory } from '../model/search';
import { getApp, useApp } from '../model/state';
import { countOf, say } from '../words';
import { findDestinations, indexRooms, type Destination } from './destinations';

interface Props {
  onPick: (destination: Destination) => void;
  /** Which rooms are listed. It must keep its identity between renders. */
  allows?: (room: RoomState) => boolean;
  /** Something will be sent to the choice, so only a match at the start of a word is preselected. */
  sends?: boolean;
}

/** Creates the direct room if the destination is a user who has none. */
export const roomOf = async (engine: Engine, { room, user }: Destination): Promise<RoomId> => room ?? openDirectRoom(engine, user!);

const keyOf = ({ room, user }: Destination): string | undefined => room ?? user;

export function DestinationPicker({ onPick, allows, sends = false }: Props): ReactNode {
  const id = useId();
  const [query, setQuery] = useState('');
  const [selected, setSelected] = useState<string>();
  const greeted = useApp((state) => state.greeted);
  // oxlint-disable-next-line react-hooks/exhaustive-deps -- the first connection replaces the cached rooms
  const rooms = useMemo(() => indexRooms(getApp(), allows), [allows, greeted]);
  const fromServer = useDirectory(query.startsWith('#') ? '' : query).data;
  const found = useMemo(() => findDestinations(getApp(), rooms, queryKey(query), fromServer), [rooms, query, fromServer]);
  const preselected = found[0] && (!sends || found[0].rank >= WORD_START) ? 0 : -1;
  const at = Math.max(
    preselected,
    found.findIndex((each) => keyOf(each) === selected),
  );
  useEffect(() => {
    document.getElementById(`${id}-${at}`)?.scrollIntoView({ block: 'nearest' });
  }, [id, at]);
  const onKey = (event: KeyboardEvent): void => {
    const step = { ArrowDown: 1, ArrowUp: -1, Enter: 0 }[event.key];
    if (step === undefined || event.nativeEvent.isComposing) return;
    event.preventDefault();
    const target = found[at + step];
    if (target && step === 0) onPick(target);
    else if (target) setSelected(keyOf(target));
  };
  return (
    <div>
      <input
        data-first
        className="field"
        role="combobox"
        aria-expanded
        aria-controls={id}
        aria-activedescendant={at < 0 ? undefined : `${id}-${at}`}
        dir="auto"
        aria-label={say('switch.field')}
        placeholder={say('switch.field')}
        value={query}
        onChange={(event) => {
          setQuery(event.target.value);
          setSelected(undefined);
        }}
        onKeyDown={onKey}
      />
      <ul id={id} role="listbox" aria-label={say('switch.list')} className="mt-2 min-h-40">
        {found.map((each, index) => (
          <li
            key={keyOf(each)}
            id={`${id}-${index}`}
            role="option"
            aria-selected={index === at}
            onPointerMove={() => setSelected(keyOf(each))}
            onClick={() => onPick(each)}
            className={`menu-item cursor-pointer ${index === at ? 'bg-accent-soft text-accent-text' : ''}`}
          >
            <DestinationLabel destination={each} />
            {!sends && each.unread > 0 && <span className="text-xs font-semibold">{countOf(each.unread, 99)}</span>}
          </li>
        ))}
        {found.length === 0 && (
          <li role="option" aria-selected={false} aria-disabled className="p-3 text-sm text-ink-3">
            {say('switch.none')}
          </li>
        )}
      </ul>
    </div>
  );
}

export function DestinationLabel({ destination: { icon, name, note, room, user } }: { destination: Destination }): ReactNode {
  return (
    <>
      <span className="flex w-6 shrink-0 justify-center">
        {icon === 'person' ? (
          <Avatar id={user!} size={24} />
        ) : icon === 'tile' ? (
          <Tile id={room!} name={name} size={24} round />
        ) : (
          <Icon name={icon} size={18} />
        )}
      </span>
      <span dir="auto" className="min-w-0 flex-1 truncate">
        {name}
      </span>
      {note && (
        <span dir="auto" className="max-w-2/5 truncate text-xs text-ink-2">
          {note}
        </span>
      )}
    </>
  );
}
