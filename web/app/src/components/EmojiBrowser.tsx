// The emoji picker's contents: a search field, category tabs and the grids.

import { useEffect, useMemo, useRef, useState, type KeyboardEvent, type ReactNode } from 'react';
import { useShortcodes } from '../markdown/emoji';
import { customEmojiRows } from '../room/choices';
import { composerHooks, slot } from '../shell/registry';
import { spoken } from '../words';
import { t } from '../words/features/emoji';
import { loadEmoji, noteEmoji, recentEmoji, type Emoji } from './EmojiPicker';
import { Icon } from './Icon';
import { searchEmoji } from './searchEmoji';

/** `group` is Emojibase's number. */
const CATEGORIES = [
  { name: 'recent', icon: '🕘', group: -1 },
  { name: 'smileys', icon: '😀', group: 0 },
  { name: 'people', icon: '👋', group: 1 },
  { name: 'nature', icon: '🌿', group: 3 },
  { name: 'food', icon: '🍔', group: 4 },
  { name: 'travel', icon: '🚗', group: 5 },
  { name: 'activities', icon: '⚽', group: 6 },
  { name: 'objects', icon: '💡', group: 7 },
  { name: 'symbols', icon: '🔣', group: 8 },
  { name: 'flags', icon: '🏁', group: 9 },
] as const;

export function EmojiBrowser({ onPick }: { onPick: (emoji: string) => void }): ReactNode {
  const [all, setAll] = useState<Emoji[]>([]);
  const [query, setQuery] = useState('');
  const [current, setCurrent] = useState(0);
  const list = useRef<HTMLDivElement>(null);
  useEffect(() => void loadEmoji().then(setAll, () => undefined), []);
  const shortcodes = useShortcodes(true);
  const custom = composerHooks.useCustomEmoji();
  const found = useMemo(
    () =>
      query.trim() && all.length > 0 ? searchEmoji(query, all, shortcodes).map(({ key, label }): Emoji => [key, label, '', -1]) : null,
    [all, query, shortcodes],
  );
  const isEmpty = found?.length === 0 && searchEmoji(query, customEmojiRows(custom), null).length === 0;
  const grids = useMemo(() => <Categories all={all} onPick={onPick} />, [all, onPick]);
  const tops = (): number[] => [...(list.current?.querySelectorAll<HTMLElement>('[data-grid]') ?? [])].map((grid) => grid.offsetTop);
  const jump = (index: number): void => list.current?.scrollTo({ top: tops()[index] });
  return (
    <div className="flex h-[min(24rem,70dvh)] flex-col w-[min(21rem,calc(100vw-2rem))]">
      <label className="relative m-1 block">
        <span className="sr-only">{t('find')}</span>
        <Icon name="search" size={16} className="absolute start-3 top-1/2 -translate-y-1/2 text-ink-3" />
        <input
          data-first
          autoFocus
          className="field min-h-10 ps-9 text-sm"
          placeholder={t('find')}
          value={query}
          onChange={(event) => {
            setQuery(event.target.value);
            setCurrent(0);
          }}
          onKeyDown={(event) => {
            // Until the shortcodes have loaded, the first match may be the wrong one.
            if (event.key !== 'Enter' || event.nativeEvent.isComposing || !shortcodes || !found) return;
            // Otherwise the same key press would activate the control that gets the focus back.
            event.preventDefault();
            const [best] = searchEmoji(query, [...all, ...customEmojiRows(custom)], shortcodes);
            // The recent emoji are drawn as text, so a custom one is not added to them.
            if (best?.key.startsWith(':')) onPick(best.key);
            else if (best) pick(best.key, onPick);
          }}
        />
      </label>
      {!found && <CategoryTabs current={current} disabled={all.length === 0} onSelect={jump} />}
      <div
        key={String(!found)}
        ref={list}
        className="@container relative min-h-0 flex-1 overflow-y-auto px-1 pointer-coarse:px-0"
        tabIndex={-1}
        onScroll={({ currentTarget }) =>
          setCurrent(
            Math.max(
              0,
              tops().findLastIndex((top) => top <= currentTarget.scrollTop + 8),
            ),
          )
        }
      >
        {found && slot('emojiPicker', { query, onPick })}
        {!found && grids}
        {found && (found.length > 0 || isEmpty) && <Grid title={t(isEmpty ? 'none' : 'found')} rows={found} onPick={onPick} />}
      </div>
    </div>
  );
}

function pick(emoji: string, onPick: (emoji: string) => void): void {
  noteEmoji(emoji);
  onPick(emoji);
}

function CategoryTabs({
  current,
  disabled,
  onSelect,
}: {
  current: number;
  disabled: boolean;
  onSelect: (index: number) => void;
}): ReactNode {
  const onKeyDown = ({ key, currentTarget }: KeyboardEvent): void => {
    if (key !== 'ArrowLeft' && key !== 'ArrowRight') return;
    const forward = (key === 'ArrowRight') !== (spoken().direction === 'rtl');
    const next = forward ? currentTarget.nextElementSibling : currentTarget.previousElementSibling;
    if (next instanceof HTMLElement) next.focus();
  };
  return (
    <div role="tablist" className="mx-1 grid auto-rows-[2.75rem] grid-cols-10 border-b border-line pointer-coarse:grid-cols-5">
      {CATEGORIES.map(({ name, icon }, index) => (
        <button
          key={name}
          type="button"
          role="tab"
          className="border-b-2 border-transparent -outline-offset-2 grayscale hover:grayscale-0 aria-selected:border-accent aria-selected:grayscale-0"
          aria-label={t(name)}
          title={t(name)}
          aria-selected={index === current}
          tabIndex={index === current ? 0 : -1}
          disabled={disabled}
          onKeyDown={onKeyDown}
          onClick={() => onSelect(index)}
        >
          {icon}
        </button>
      ))}
    </div>
  );
}

function Categories({ all, onPick }: { all: Emoji[]; onPick: (emoji: string) => void }): ReactNode {
  const recent = recentEmoji().map((text): Emoji => all.find((each) => each[0] === text) ?? [text, text, '', -1]);
  return (
    <>
      <Grid title={t('recent')} rows={recent} onPick={onPick} />
      {slot('emojiPicker', { query: '', onPick })}
      {all.length > 0 ? (
        CATEGORIES.slice(1).map(({ name, group }) => (
          <Grid key={name} title={t(name)} rows={all.filter((each) => each[3] === group)} onPick={onPick} />
        ))
      ) : (
        <div className="pulse m-1 h-40 rounded-lg bg-pressed" />
      )}
    </>
  );
}

function Grid({ title, rows, onPick }: { title: string; rows: Emoji[]; onPick: (emoji: string) => void }): ReactNode {
  const columns = matchMedia('(pointer: coarse) and (width < 40rem)').matches ? Math.floor((innerWidth - 16) / 44) : 8;
  // A grid that is out of sight is not laid out. The tabs need its exact height all the same.
  const height = `${(Math.ceil(rows.length / columns) * 100) / columns}cqw`;
  return (
    <section aria-label={title} data-grid>
      <h3 className="px-1 pt-2 pb-1 text-xs font-medium text-ink-3">{title}</h3>
      <div className="grid [content-visibility:auto]" style={{ height, gridTemplateColumns: `repeat(${columns}, 1fr)` }}>
        {rows.map(([text, label]) => (
          <button
            key={text}
            type="button"
            aria-label={label}
            title={label}
            onClick={() => pick(text, onPick)}
            className="rounded-md text-xl -outline-offset-2 hover:bg-hover focus-visible:bg-hover"
          >
            {text}
          </button>
        ))}
      </div>
    </section>
  );
}
