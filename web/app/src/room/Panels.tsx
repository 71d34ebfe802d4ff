// What opens beside one message: emoji, the menu, who has read it, how it was before.

import { EMPTY_LOG, marksOf, NO_MARKS, type Event, type Room } from '@hubbub/sdk';
import { lazy, Suspense, useEffect, useState } from 'react';
import { EmojiPicker, recentEmoji } from '../components/EmojiPicker';
import { Icon, type IconName } from '../components/Icon';
import { Popover } from '../components/Popover';
import { Text } from '../markdown/Text';
import { useEncryptionHooks } from '../model/encryption';
import { contentOf } from '../model/message';
import { marksWith } from '../model/overlay';
import { canModerate } from '../model/permissions';
import { useApp } from '../model/state';
import { exactOf } from '../model/times';
import { useEngine } from '../model/use';
import { useCanPublish } from '../moderation/live';
import { isPinned } from '@hubbub/sdk';
import { useActions } from './actions';
import { MENU_ITEMS, type RenderDialog } from './extensions';
import type { View } from './useRoom';
import { say } from '../words';

const Readers = lazy(() => import('./Readers').catch(() => ({ default: (_: { room: Room; event: Event }) => <p className="p-2 text-sm text-ink-2">{say('error.offline')}</p> })));

export interface Shown { what: 'emoji' | 'menu' | 'receipts' | 'edits' | 'dialog'; event: Event; anchor: DOMRect; render?: RenderDialog }

export function Panels({ view, shown, onShow, onClose }: { view: View; shown: Shown; onShow: (shown: Shown | null) => void; onClose: () => void }) {
  const actions = useActions();
  const { event, anchor } = shown;
  switch (shown.what) {
    case 'emoji': return <Popover anchor={anchor} onClose={onClose} label={say('react')}><EmojiPicker onPick={(emoji) => { actions.react(event, emoji, true); onShow(null); }} /></Popover>;
    case 'dialog': return <Suspense>{shown.render?.(onClose)}</Suspense>;
    case 'menu': return <Menu view={view} event={event} anchor={anchor} onShow={onShow} onClose={onClose} />;
    case 'receipts': return <Popover anchor={anchor} onClose={onClose} label={say('receipts.title')} className="w-64"><Suspense><Readers room={view.room} event={event} /></Suspense></Popover>;
    case 'edits': return <Popover anchor={anchor} onClose={onClose} label={say('edits.title')} className="w-80"><Edits view={view} event={event} /></Popover>;
  }
}

function Menu({ view, event, anchor, onShow, onClose }: { view: View; event: Event; anchor: DOMRect; onShow: (shown: Shown | null) => void; onClose: () => void }) {
  const actions = useActions();
  const me = useApp((state) => state.me);
  const [sure, setSure] = useState(false);
  const marks = marksWith(view.room, view.marks, event.seq);
  const mine = event.user === me;
  const power = canModerate(view.room.state, me);
  const canPublish = useCanPublish(view.room.state.room);
  const pinned = isPinned(marks);
  const item = (icon: IconName, label: string, act: () => void, loud = false) => (
    <button type="button" className={`menu-item ${loud ? 'text-danger' : ''}`} onClick={() => { act(); onShow(null); }}><Icon name={icon} size={18} />{label}</button>
  );
  return (
    <Popover anchor={anchor} onClose={onClose} label={say('message.title')} className="w-60">
      {!marks.deleted && (
        <>
          <div className="flex justify-between px-1 pb-1">
            {recentEmoji().slice(0, 5).map((emoji) => <button key={emoji} type="button" aria-label={say('reactWith', { emoji })} className="flex size-9 items-center justify-center rounded-md text-xl hover:bg-hover pointer-coarse:size-11" onClick={() => { actions.react(event, emoji, true); onShow(null); }}>{emoji}</button>)}
            <button type="button" aria-label={say('emoji.more')} className="icon-btn" onClick={() => onShow({ what: 'emoji', event, anchor })}><Icon name="smile" /></button>
          </div>
          {item('reply', say('reply'), () => actions.reply(event))}
          {mine && canPublish && item('pen', say('edit'), () => actions.edit(event))}
          {item('copy', say('message.copy'), () => actions.copy(event))}
          {canPublish && item('pin', say(pinned ? 'message.unpin' : 'message.pin'), () => actions.pin(event, !pinned))}
          {MENU_ITEMS.map((Item, index) => <Suspense key={index}><Item view={view} event={event} close={() => onShow(null)} showDialog={(render) => onShow({ what: 'dialog', event, anchor, render })} /></Suspense>)}
        </>
      )}
      {item('link', say('message.link'), () => actions.link(event))}
      {item('dot', say('message.unread'), () => actions.unreadFrom(event))}
      <button type="button" className="menu-item" onClick={() => onShow({ what: 'receipts', event, anchor })}><Icon name="eye" size={18} />{say('receipts.title')}</button>
      {(mine || power) && !marks.deleted && (
        <button type="button" className="menu-item text-danger" onClick={() => { if (!sure) return setSure(true); actions.remove(event); onShow(null); }}><Icon name="trash" size={18} />{say(sure ? 'deleteSure' : 'delete')}</button>
      )}
    </Popover>
  );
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
  const all = [{ ...event, ...contentOf(event, NO_MARKS) }, ...edits.map((edit) => ({ ...edit, ...contentOf(event, { ...NO_MARKS, edits: [edit] }) }))];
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
