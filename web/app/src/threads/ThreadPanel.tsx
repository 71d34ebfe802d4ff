// One thread beside its room, with its own composer. On a narrow page it covers the room.

import { eventAt, ThreadsApi, type Event } from '@hubbub/sdk';
import { useEffect, useMemo, useRef, useState, type ReactNode } from 'react';
import AssistantDock from '../assistant/Dock';
import { Icon } from '../components/Icon';
import { useApi } from '../model/api';
import { onSignal } from '../model/liveQuery';
import { roomLabel } from '../model/names';
import { isSuperseded, LATER } from '../model/overlay';
import { getApp, useApp } from '../model/state';
import { useThreadReceipts } from '../model/threadReceipts';
import { threadKey } from '../model/threads';
import { useEngine } from '../model/use';
import { usePages } from '../model/usePages';
import { useClosedRoom } from '../model/moderation';
import { ActionsContext, useActions, type Actions } from '../room/actions';
import { Composer } from '../room/Composer';
import { Panels, type Shown } from '../room/Panels';
import { TypingLine } from '../room/TypingLine';
import { useEscape } from '../room/useEscape';
import { editOf, useMode } from '../room/useMode';
import type { View } from '../room/useRoom';
import { toastError } from '../rooms/useBusy';
import { ThreadLevel } from '../notify/ThreadLevel';
import { say } from '../words';
import { t } from '../words/features/search';
import { mergeThread, pendingReplies } from './merge';
import { PanelRoot } from './ThreadLink';
import { ThreadMessages } from './ThreadMessages';
import { useThreadReading } from './useThreadReading';
import { useThreadTyping } from './useThreadTyping';

interface ThreadPanelProps {
  view: View;
  root: number;
  /** A reply to scroll to. */
  focus: number | null;
  onClose: () => void;
}

export function ThreadPanel({ view: roomView, root, focus, onClose }: ThreadPanelProps): ReactNode {
  const engine = useEngine();
  const api = useApi(ThreadsApi);
  const me = useApp((app) => app.me);
  const { log, state } = roomView.room;
  const id = state.room;
  const place = useApp((app) => roomLabel(app, id));
  const pages = usePages(threadKey(id, root), async (cursor) => {
    const page = await api.thread(id, root, { cursor, totals: true });
    engine.client.rooms.setReactions(id, page.reactions ?? []);
    return page;
  });
  const thread = useMemo(() => mergeThread(log, root, pages.data ?? [], me), [log, root, pages.data, me]);
  const reading = useThreadReading(id, root, pages, thread.replies);
  const { markUnread } = reading;
  const view: View = { ...roomView, room: { ...roomView.room, log: { ...log, marks: thread.marks } } };
  const { mode, start, finish } = useMode(threadKey(id, root));
  const [shown, setShown] = useState<Shown | null>(null);
  const [broadcast, setBroadcast] = useState(false);
  const closed = useClosedRoom(({ room }) => room === id) || (state.encrypted_since !== undefined && !isSecureContext);
  const panel = useRef<HTMLElement>(null);
  useEscape(mode && finish, panel);
  const setTyping = useThreadTyping(id, root);
  useThreadReceipts(id, thread.replies.some(({ user }) => user === me) ? root : undefined);

  const roomActions = useActions();
  const actions = useMemo<Actions>(() => {
    // The composer and the clipboard read a message from the room's log.
    const withLoaded = ({ seq }: Event, then: () => void): void => {
      const known = engine.client.rooms.all.get(id);
      if (seq >= LATER || (known && eventAt(known.log, seq))) then();
      else engine.page(id, { around: seq }, root).then(then, toastError);
    };
    return {
      ...roomActions,
      reply: ({ seq }) => start({ kind: 'reply', seq }),
      edit: (event) => withLoaded(event, () => start(editOf(event))),
      copy: (event) => withLoaded(event, () => roomActions.copy(event)),
      unreadFrom: (event) => (event.seq === root ? roomActions.unreadFrom(event) : markUnread(event.seq)),
      show: (what, event, anchor) => setShown({ what, event, anchor }),
      openThread: (other) => (other === root ? panel.current?.querySelector('textarea')?.focus() : roomActions.openThread(other)),
    };
  }, [roomActions, engine, id, root, start, markUnread]);
  const editLast = (): void => {
    const pending = pendingReplies(getApp().outbox, id, root, me, thread.replies).at(-1);
    const last = thread.replies.findLast((event) => event.user === me);
    if (pending && !isSuperseded(pending.entry, last)) actions.edit(pending.event);
    else if (last) actions.edit(last);
  };
  const [opener] = useState(() => document.activeElement);
  useEffect(
    () => () => {
      if (opener instanceof HTMLElement && document.activeElement === document.body) opener.focus({ preventScroll: true });
    },
    [opener],
  );

  return (
    <PanelRoot value={root}>
      <ActionsContext value={actions}>
        <aside
          ref={panel}
          aria-label={t('thread')}
          className="thread-panel absolute inset-0 z-20 flex flex-col border-s border-line bg-bg lg:static lg:shrink-0"
          onChange={({ target }) => {
            if (target instanceof HTMLTextAreaElement && mode?.kind !== 'edit') setTyping(target.value.trim() !== '');
          }}
        >
          <header className="flex h-14 shrink-0 items-center gap-1 border-b border-line ps-4 pe-2">
            <div className="min-w-0 flex-1">
              <h2 className="leading-tight font-semibold">{t('thread')}</h2>
              <p dir="auto" className="truncate text-xs text-ink-2">
                {place}
              </p>
            </div>
            <FollowButton room={id} root={root} />
            <ThreadLevel room={id} root={root} />
            <button type="button" className="icon-btn" aria-label={say('panel.close')} onClick={onClose}>
              <Icon name="close" />
            </button>
          </header>
          <ThreadMessages view={view} root={root} thread={thread} pages={pages} reading={reading} focus={focus} />
          <AssistantDock room={id} thread={root} />
          <TypingLine room={threadKey(id, root)} />
          {!state.settings.archived && !closed && (
            <label className="flex min-h-9 shrink-0 items-center gap-2 px-5 text-sm text-ink-2 pointer-coarse:min-h-11">
              <input type="checkbox" checked={broadcast} onChange={(event) => setBroadcast(event.target.checked)} />
              {t(state.kind === 'channel' ? 'broadcastChannel' : 'broadcastConversation')}
            </label>
          )}
          {!closed && (
            <Composer
              view={view}
              thread={{ root, broadcast }}
              mode={mode}
              onFinish={finish}
              onSent={() => {
                setBroadcast(false);
                setTyping(false);
                reading.resume();
              }}
              onEditLast={editLast}
            />
          )}
        </aside>
        {shown && (
          <Panels
            key={`${shown.what}${shown.event.seq}`}
            view={view}
            shown={shown}
            onShow={setShown}
            onClose={() => setShown((now) => (now === shown ? null : now))}
          />
        )}
      </ActionsContext>
    </PanelRoot>
  );
}

function FollowButton({ room, root }: { room: string; root: number }): ReactNode {
  const api = useApi(ThreadsApi);
  const { data, reload } = usePages(threadKey(room, root), () => api.thread(room, root, { limit: 1, totals: true }), {
    on: onSignal('threads'),
  });
  const following = data?.[0]?.following;
  if (following === undefined) return null;
  return (
    <button
      type="button"
      className="btn btn-quiet min-h-8 px-2.5 text-xs pointer-coarse:min-h-11"
      onClick={() => void api.follow(room, root, !following).then(reload, toastError)}
    >
      {t(following ? 'unfollow' : 'follow')}
    </button>
  );
}
