// Finding people by name and choosing some of them. By keyboard: type, arrows, Enter, Backspace takes the last one back.

import type { Profile } from '@hubbub/sdk';
import { useEffect, useId, useState } from 'react';
import { Avatar } from '../components/Avatar';
import { Icon } from '../components/Icon';
import { queryKey, rankPerson, useDirectory } from '../model/search';
import { useApp } from '../model/state';
import { useRoles } from '../model/useRoles';
import { say } from '../words';
import { t } from '../words/features/room-settings';
import { sentence } from '../words/errors';

const SHOWN_MAX = 30;

export function PeoplePicker({ chosen, onChange, outside, self = false }: { self?: boolean; chosen: Profile[]; onChange: (people: Profile[]) => void; outside?: string }) {
  const me = useApp((state) => state.me);
  const [query, setQuery] = useState('');
  const [at, setAt] = useState(0);
  const id = useId();
  const people = useApp((state) => state.people);
  const members = useApp((state) => state.members[outside ?? '']);
  const found = useDirectory(query);
  const key = queryKey(query);
  const excluded = new Set([self && key && chosen.length === 0 ? '' : me, ...(members ?? []).map(({ user }) => user), ...chosen.map((person) => person.id)]);
  const shown = Object.values(people).filter((person) => !excluded.has(person.id) && !person.disabled).map((person) => ({ person, rank: key ? rankPerson(key, person, found.data) : 1 }))
    .filter(({ rank }) => rank > 0).sort((a, b) => Number(a.person.id === me) - Number(b.person.id === me) || b.rank - a.rank || a.person.display.localeCompare(b.person.display)).slice(0, SHOWN_MAX).map(({ person }) => person);
  useRoles(outside, shown.map((person) => person.id));
  const emptyText = (): string => {
    if (!key) return t('people.typeHint');
    if (found.error) return sentence(found.error);
    if (!found.data) return t('people.searching');
    return say(found.data.some(({ disabled }) => !disabled) ? 'people.alreadyAdded' : 'people.unmatched', { query });
  };
  useEffect(() => { document.getElementById(`${id}-${at}`)?.scrollIntoView({ block: 'nearest' }); }, [id, at]);
  const pick = (person: Profile | undefined) => {
    if (!person) return;
    onChange([...chosen, person]);
    setQuery('');
    setAt(0);
  };
  const onKey = (event: React.KeyboardEvent) => {
    if (event.nativeEvent.isComposing) return;
    if (event.key === 'ArrowDown') { event.preventDefault(); setAt(Math.min(at + 1, shown.length - 1)); }
    if (event.key === 'ArrowUp') { event.preventDefault(); setAt(Math.max(at - 1, 0)); }
    if (event.key === 'Enter' && (query.trim() !== '' || chosen.length === 0)) { event.preventDefault(); pick(shown[at]); }
    if (event.key === 'Backspace' && query === '') onChange(chosen.slice(0, -1));
  };
  return (
    <div>
      <div className="field flex min-h-11 flex-wrap items-center gap-1.5 py-1.5 focus-within:border-accent focus-within:outline-2 focus-within:outline-accent/30">
        {chosen.map((person) => (
          <button key={person.id} type="button" aria-label={t('people.takeOff', { name: person.display || person.name })} onClick={() => onChange(chosen.filter((each) => each.id !== person.id))} className="flex items-center gap-1 rounded-md bg-accent-soft py-0.5 pe-1 ps-2 text-sm font-medium text-accent-text">
            <bdi>{person.display || person.name}</bdi><Icon name="close" size={14} />
          </button>
        ))}
        <input data-first dir="auto" aria-label={t('people.find')} role="combobox" aria-expanded aria-controls={id} aria-activedescendant={shown[at] ? `${id}-${at}` : undefined} placeholder={chosen.length ? '' : t('people.type')} value={query} onChange={(event) => { setQuery(event.target.value); setAt(0); }} onKeyDown={onKey} className="min-w-24 flex-1 bg-transparent py-1 outline-none pointer-coarse:-my-1.5 pointer-coarse:h-11" />
      </div>
      <ul id={id} role="listbox" aria-label={t('people.list')} className="mt-2 h-64 overflow-y-auto">
        {shown.map((person, i) => (
          <li key={person.id} id={`${id}-${i}`} role="option" aria-selected={i === at} onClick={() => pick(person)} onPointerMove={() => setAt(i)} className={`menu-item min-h-11 cursor-pointer ${i === at ? 'bg-hover' : ''}`}>
            <Avatar id={person.id} size={32} />
            <span className="min-w-0 truncate"><b className="font-medium"><bdi>{person.id === me ? say('names.self', { name: person.display || person.name }) : person.display || person.name}</bdi></b> <bdi className="text-ink-3">@{person.name}</bdi></span>
          </li>
        ))}
        {shown.length === 0 && <li role="option" aria-selected={false} aria-disabled className="p-3 text-sm text-ink-3">{emptyText()}</li>}
      </ul>
    </div>
  );
}
