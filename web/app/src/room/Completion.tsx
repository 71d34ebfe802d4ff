// Completing `@name`, `#channel`, `/command` and `:emoji` while writing, by keyboard or by hand.

import type { RoomState, SlashCommand } from '@hubbub/sdk';
import { useCallback, useEffect, useId, useMemo, useState, type RefObject } from 'react';
import { Avatar } from '../components/Avatar';
import { loadEmoji } from '../components/EmojiPicker';
import { useShortcodes } from '../markdown/emoji';
import { addPick, channelPick, completing, type Pick } from '../model/compose';
import { channelsFor } from '../model/directory';
import { getApp, useApp } from '../model/state';
import { useEngine } from '../model/use';
import { useRoles } from '../model/useRoles';
import { composerHooks, wrapped } from '../shell/registry';
import { channelChoices, commandChoices, customEmojiRows, emojiChoices, isConfident, userChoices, type Choice, type EmojiRow } from './choices';
import { insertText } from './insertText';
import { useNameSearch } from './useNameSearch';
import { say } from '../words';

const NO_COMMANDS: readonly SlashCommand[] = [];

export function useCompletion(field: RefObject<HTMLTextAreaElement | null>, text: string, setText: (text: string) => void, picks: RefObject<Pick[]>, room: RoomState | undefined, commands: readonly SlashCommand[] = NO_COMMANDS) {
  const engine = useEngine();
  const id = useId();
  const [caret, setCaret] = useState(0);
  const [selected, setSelected] = useState<string | null>(null);
  const [closed, setClosed] = useState<string | null>(null);
  const [emoji, setEmoji] = useState<readonly EmojiRow[] | null>(null);
  const [unjoined, setUnjoined] = useState<Pick[]>([]);
  const people = useApp((state) => state.people);
  const members = useApp((state) => state.members[room?.room ?? '']);
  const nonMembers = useApp((state) => state.nonMembers[room?.room ?? '']);
  const word = useMemo(() => (/^\/\S*$/.test(text) && caret >= text.length ? { kind: '/' as const, from: 0, query: text.slice(1) } : completing(text, Math.min(caret, text.length))), [text, caret]);
  const key = word ? `${word.kind}${word.from}` : null;

  useEffect(() => { setSelected(null); }, [word?.query, key]);
  useEffect(() => { setClosed(null); }, [key]);
  useEffect(() => {
    if (word?.kind === ':' && !emoji) void loadEmoji().then(setEmoji, () => undefined);
  }, [word?.kind, emoji]);
  useNameSearch(room, word?.kind === '@' ? word.query : undefined);

  const workspace = word?.kind === '#' && room?.role !== 'guest' ? room?.settings.workspace : undefined;
  useEffect(() => {
    if (!workspace) return;
    engine.client.rest.channels(workspace).then(({ channels }) => {
      setUnjoined(channels.flatMap(({ room: channel, joined, settings }) => (!joined && !settings.archived && settings.name ? channelPick(channel, settings.name) : [])));
    }, () => undefined);
  }, [engine, workspace]);

  const shortcodes = useShortcodes(word?.kind === ':');
  const custom = composerHooks.useCustomEmoji();
  const choices = useMemo<Choice[]>(() => {
    if (!word) return [];
    if (word.kind === '/') return commandChoices(word.query, commands);
    if (word.kind === ':') return emojiChoices(word.query, [...customEmojiRows(custom), ...(emoji ?? [])], shortcodes);
    return word.kind === '@' ? userChoices(word.query, getApp(), room) : channelChoices(word.query, [...channelsFor(getApp().rooms, room), ...unjoined]);
    // `room` changes with every message; only its role matters here.
  }, [word, commands, emoji, custom, shortcodes, unjoined, people, members, nonMembers, room?.room, room?.role]);
  useRoles(room?.room, room?.encrypted_since ? [] : choices.flatMap(({ user }) => user ?? []));
  const open = choices.length > 0 && key !== closed;
  const at = Math.max(choices.findIndex((choice) => choice.key === selected), word && isConfident(word.query, choices) ? 0 : -1);
  const setAt = (index: number) => setSelected(choices.at(index)?.key ?? null);

  const take = useCallback((choice: Choice | undefined) => {
    if (!choice || !word || !field.current) return;
    const end = Math.min(caret, text.length);
    const chosen = choice.pick ? addPick(picks.current, choice.pick) : word.kind === '/' ? choice.key : choice.symbol;
    insertText(field.current, `${chosen} `, word.from, text[end] === ' ' ? end + 1 : end);
    // A name that was already typed in full causes no change event, but its pick must be saved.
    if (field.current.value === text) setText(text);
    setCaret(field.current.selectionStart);
  }, [word, text, caret, picks, setText, field]);

  const look = useCallback(() => setCaret(field.current?.selectionStart ?? 0), [field]);
  const onKey = (event: React.KeyboardEvent): boolean => {
    if (!open) return false;
    const act: Record<string, () => void> = {
      ArrowDown: () => setAt((at + 1) % choices.length), ArrowUp: () => setAt(Math.max(at, 0) - 1),
      Enter: () => take(choices[at]), Tab: () => take(choices[Math.max(at, 0)]), Escape: () => setClosed(key),
    };
    if (!act[event.key] || event.shiftKey || (event.key === 'Enter' && at < 0)) return false;
    event.preventDefault();
    event.stopPropagation();
    event.nativeEvent.stopImmediatePropagation();
    act[event.key]!();
    return true;
  };
  return { id, open, choices, at, setAt, take, look, onKey };
}

export function Completion({ completion, className = 'absolute inset-x-0 bottom-full z-20 mb-2 max-w-sm' }: { completion: ReturnType<typeof useCompletion>; className?: string }) {
  const { id, open, choices, at, setAt, take } = completion;
  if (!open) return null;
  return (
    <ul id={id} role="listbox" aria-label={say('composer.suggestions')} className={`card p-1.5 ${className}`}>
      {choices.map((choice, i) => (
        <li key={choice.key} id={`${id}-${i}`} role="option" aria-selected={i === at} onPointerMove={() => setAt(i)} onPointerDown={(event) => { event.preventDefault(); take(choice); }} className={`menu-item cursor-pointer ${i === at ? 'bg-accent-soft text-accent-text' : ''}`}>
          {choice.user ? <Avatar id={choice.user} size={24} dot ring="ring-raised" /> : <span className="w-6 shrink-0 text-center text-xl">{wrapped('emojiText', { children: choice.symbol ?? '' })}</span>}
          <span className="truncate font-medium">{choice.label}</span><span className="truncate text-ink-2">{choice.hint}</span>
        </li>
      ))}
    </ul>
  );
}
