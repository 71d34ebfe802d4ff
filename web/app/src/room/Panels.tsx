// What opens beside one message: emoji, the menu, who has reacted to it or read it, how it was before.

import { EMPTY_LOG, marksOf, NO_MARKS, type Event } from '@hubbub/sdk';
import { useEffect } from 'react';
import { DialogBoundary } from '../components/boundaries';
import { EmojiPicker } from '../components/EmojiPicker';
import { Popover } from '../components/Popover';
import { Text } from '../markdown/Text';
import { useEncryptionHooks } from '../model/encryption';
import { contentOf } from '../model/message';
import { timeOf } from '../model/rows';
import { useApp } from '../model/state';
import { exactOf } from '../model/times';
import { useEngine } from '../model/use';
import { lazy } from '../shell/lazy';
import { useActions } from './actions';
import type { RenderDialog } from './extensions';
import { MessageActions } from './MessageActions';
import type { View } from './useRoom';
import { say } from '../words';

const Reactors = lazy(() => import('./Reactors'));
const Readers = lazy(() => import('./Readers'));

export interface Shown { what: 'emoji' | 'menu' | 'reactions' | 'receipts' | 'edits' | 'dialog'; event: Event; anchor: DOMRect; render?: RenderDialog }

export function Panels({ view, shown, onShow, onClose }: { view: View; shown: Shown; onShow: (shown: Shown | null) => void; onClose: () => void }) {
  const actions = useActions();
  const { event, anchor } = shown;
  switch (shown.what) {
    case 'emoji': return <Popover anchor={anchor} onClose={onClose} label={say('react')}><EmojiPicker onPick={(emoji) => { actions.react(event, emoji, true); onShow(null); }} /></Popover>;
    case 'dialog': return <DialogBoundary onClose={onClose}>{shown.render?.(onClose)}</DialogBoundary>;
    case 'menu': return <Popover anchor={anchor} onClose={onClose} label={say('message.title')} className="w-60"><MessageActions view={view} shown={shown} onShow={onShow} /></Popover>;
    case 'reactions': return <Popover anchor={anchor} onClose={onClose} label={say('reactions.title')} className="w-72"><Reactors view={view} event={event} /></Popover>;
    case 'receipts': return <Popover anchor={anchor} onClose={onClose} label={say('receipts.title')} className="w-64"><Readers room={view.room} event={event} /></Popover>;
    case 'edits': return <Popover anchor={anchor} onClose={onClose} label={say('edits.title')} className="w-80"><Edits view={view} event={event} /></Popover>;
  }
}

const PAGES_MAX = 6;

/** All versions. Edits that lie outside of what is loaded are paged in, within bounds. */
function Edits({ view, event }: { view: View; event: Event }) {
  const engine = useEngine();
  const room = view.room.state.room;
  const edits = useApp((state) => marksOf(state.rooms[room]?.log ?? EMPTY_LOG, event.seq).edits);
  const me = useApp((state) => state.me);
  const last = edits.at(-1)?.seq ?? 0;
  useEffect(() => {
    const load = async () => {
      for (let from = event.seq, n = 0; n < PAGES_MAX && from < last; n++, from += 200) await engine.client.rooms.load(room, { after: from, limit: 200 }, event.seq);
    };
    void load().catch(() => undefined);
  }, [engine, room, event.seq, last]);
  useEncryptionHooks();
  const all = [{ ...event, at: timeOf(event), ...contentOf(event, NO_MARKS) }, ...edits.map((edit) => ({ ...edit, ...contentOf(event, { ...NO_MARKS, edits: [edit] }) }))];
  // A message whose original text was removed repeats that of an edit.
  if (all[0]!.text === all[1]?.text) all.shift();
  return (
    <ol className="max-h-80 space-y-2 overflow-y-auto p-2" tabIndex={0}>
      {all.toReversed().map((version, i) => (
        <li key={version.seq} className="text-sm">
          <time className="text-xs text-ink-3" dateTime={new Date(version.at).toISOString()}>{i === 0 ? say('edits.now', { when: exactOf(version.at) }) : exactOf(version.at)}</time>
          <div className={i === 0 ? '' : 'text-ink-2'}><Text text={version.text} imported={version.imported} me={me} /></div>
        </li>
      ))}
    </ol>
  );
}
