// Custom emoji in text, in reactions and in the picker.

import type { CustomEmoji } from '@hubbub/sdk';
import { useEffect, type ReactNode } from 'react';
import { searchEmoji } from '../components/searchEmoji';
import { customEmojiRows } from '../room/choices';
import { say } from '../words';
import { useFileService, useOnline } from './service';
import { useFiles } from './store';

export function useCustomEmoji(needed = true): readonly CustomEmoji[] {
  const { emoji } = useFileService();
  const online = useOnline();
  useEffect(() => {
    if (needed && online) emoji.load();
  }, [emoji, needed, online]);
  return useFiles((state) => state.emoji);
}

/** Unknown names stay as typed. */
export function EmojiText({ children }: { children: string }): ReactNode {
  const { api } = useFileService();
  const all = useCustomEmoji(children.includes(':'));
  return children.split(/(:[\w+-]+:)/).map((piece, index) => {
    const name = piece.slice(1, -1).toLowerCase();
    const emoji = index % 2 === 1 && all.find((each) => each.name === name && !each.pack);
    return emoji ? <img key={index} className="custom-emoji" src={api.url(emoji.url)} alt={piece} title={piece} /> : piece;
  });
}

export function CustomEmojiGrid({ query, onPick }: { query: string; onPick: (emoji: string) => void }): ReactNode {
  const { api } = useFileService();
  const all = useCustomEmoji().filter(({ pack }) => !pack);
  const found = query
    ? searchEmoji(query, customEmojiRows(all), null).flatMap(({ label }) => all.find(({ name }) => name === label) ?? [])
    : all;
  if (found.length === 0) return null;
  return (
    <section aria-label={say('upload.customEmoji')} className="image-grid">
      <h3>{say('upload.customEmoji')}</h3>
      {found.map(({ name, url }) => (
        <button key={name} type="button" title={`:${name}:`} onClick={() => onPick(`:${name}:`)}>
          <img loading="lazy" src={api.url(url)} alt={`:${name}:`} />
        </button>
      ))}
    </section>
  );
}
