// One room: its header, its messages, the composer, and a panel beside them.

import { messageOf, type Event, type Room } from '@hubbub/sdk';
import { useCallback, useEffect, useMemo, useRef, useState } from 'react';
import { useLocation } from 'wouter';
import { DialogBoundary, PaneBoundary } from '../components/boundaries';
import { Icon } from '../components/Icon';
import { decodeBasic } from '@hubbub/sdk/markdown';
import { appUrl } from '../model/base';
import { copyText } from '../model/clipboard';
import { fromWire } from '../model/compose';
import { uncoverRoom } from '../model/layers';
import { contentOf } from '../model/message';
import { isSuperseded, marksWith, pendingMarks } from '../model/overlay';
import { getApp, toast, useApp } from '../model/state';
import { threadOnlyRoot } from '../model/threads';
import { useEngine } from '../model/use';
import type { Open } from '../rooms/dialogs';
import { Boundary } from '../shell/Boundary';
import { chunk, lazy, menuChunk } from '../shell/lazy';
import { slot, wrapped } from '../shell/registry';
import { ActionsContext, type Actions } from './actions';
import { Composer } from './Composer';
import { Header } from './Header';
import { MessageList, type ListHandle } from './MessageList';
import type { Shown } from './Panels';
import { TypingLine } from './TypingLine';
import { useEscape } from './useEscape';
import { editOf, useMode } from './useMode';
import { useOpeningReads } from './useOpeningReads';
import { openThread, setPanel, usePanel } from './usePanel';
import { useReceipts } from './useReceipts';
import { useRoom } from './useRoom';
import { useShown } from './useShown';
import { useTypeToCompose } from './useTypeToCompose';
import { say } from '../words';
import { sentence } from '../words/errors';

const Announcer = chunk(() => import('./Announcer')).optional((module) => module.Announcer);
const Panel = lazy(() => import('./Panel'));
const Panels = menuChunk(() => import('./Panels')).lazy((module) => module.Panels);

export function RoomView({ room: id, seq, onOpen }: { room: string; seq: number | null; onOpen: (open: Open) => void }) {
  const room = useApp((state) => state.rooms[id]);
  return room ? <Conversation room={room} seq={seq} onOpen={onOpen} /> : <div className="flex-1" role="status" aria-label={say('loading')} />;
}

function Conversation({ room, seq, onOpen }: { room: Room; seq: number | null; onOpen: (open: Open) => void }) {
  const engine = useEngine();
  const id = room.state.room;
  const [, go] = useLocation();
  const { view, place, navigation, toDate } = useRoom(room, seq);
  const { jump, latest, setLine } = navigation;
  const connected = useApp((state) => state.connection === 'open');
  const { mode, start, finish } = useMode(id);
  const { panel, root } = usePanel();
  const [shown, setShown] = useState<Shown | null>(null);
  const [back, setBack] = useState<number | null>(null);
  const list = useRef<ListHandle>(null);

  useEffect(() => { localStorage.setItem('hubbub.room', id); }, [id]);
  useRoomFacts(id, connected);
  useReceipts(room);
  useOpeningReads(view, connected);
  useShown(id);
  useTypeToCompose();
  useEscape(mode ? finish : panel ? () => setPanel(null) : () => { latest(); list.current?.toEnd(); });

  const actions = useMemo<Actions>(() => {
    const { client } = engine;
    const fail = (error: unknown) => toast(sentence(error));
    const copy = (text: string, done: string) => void copyText(text).then(() => toast(done), () => toast(say('message.copyFailed')));
    return {
      reply: (event) => start({ kind: 'reply', seq: event.seq }),
      openThread,
      edit: (event) => start(editOf(event)),
      remove: (event) => void client.delete(id, event.seq).catch(fail),
      react: (event, emoji, on) => void client.react(id, event.seq, emoji, on).catch(fail),
      pin: (event, on) => void client.pin(id, event.seq, on).catch(fail),
      unreadFrom: (event) => { client.unread(id, event.seq); setLine(event.seq); },
      jump: (to, from) => { if (from !== undefined) setBack(from); uncoverRoom(); jump(to); },
      link: (event) => copy(appUrl(`/r/${id}/${event.seq}`), say('message.linkCopied')),
      copy: (event) => {
        const { rooms, outbox, me, people } = getApp();
        const { text, imported } = contentOf(event, marksWith(rooms[id], pendingMarks(outbox, id, me), event.seq));
        const named = fromWire(text, people).text;
        copy(imported ? decodeBasic(named) : named, say('message.textCopied'));
      },
      retry: (cmid) => void client.outbox.retry(cmid),
      discard: (cmid) => void client.outbox.withdraw(cmid),
      addPeople: () => onOpen({ what: 'invite', room: id }),
      show: (what, event, anchor) => setShown({ what, event, anchor }),
    };
  }, [engine, id, jump, onOpen, setLine, start]);

  const editLast = useCallback(() => {
    const mine = (event: Event) => event.user === getApp().me && messageOf(event) && !threadOnlyRoot(event);
    const pending = [...view.pending.values()].findLast(({ event }) => !threadOnlyRoot(event));
    const event = view.span?.events.findLast((each) => mine(each) && !marksWith(view.room, view.marks, each.seq).deleted);
    const last = pending && !isSuperseded(pending.entry, event) ? pending.event : event;
    if (last) actions.edit(last);
  }, [view, actions]);

  return (
    <ActionsContext value={actions}>
      <div className="flex min-h-0 flex-1">
        <section className="relative flex min-w-0 flex-1 flex-col" aria-label={say('room.title')}>
          <Header view={view} panel={panel} onPanel={setPanel} onBack={() => go('/')} onDate={(at) => void toDate(at).catch(() => toast(say('date.failed')))} onOpen={onOpen} />
          {slot('aboveMessages', { view, onOpen })}
          <PaneBoundary><MessageList ref={list} view={view} place={place} navigation={navigation} /></PaneBoundary>
          {back !== null && (
            <button type="button" className="btn btn-quiet absolute bottom-32 left-1/2 z-10 -translate-x-1/2 rounded-full shadow-float" onClick={() => { jump(back); setBack(null); }}>
              <Icon name="reply" size={16} />{say('room.goBack')}
            </button>
          )}
          {slot('aboveComposer', { view })}
          <TypingLine room={id} />
          <Announcer room={id} thread={root} />
          {wrapped('composer', { room: room.state, children: (
            <Boundary><Composer view={view} mode={mode} onFinish={finish} onSent={() => { setLine(null); latest(); list.current?.toEnd(); }} onEditLast={editLast} /></Boundary>
          ) })}
        </section>
        {slot('besideRoom', { view, place, root, onClose: () => setPanel(null) })}
        {panel && panel !== 'thread' && <DialogBoundary onClose={() => setPanel(null)}><Panel view={view} panel={panel} onClose={() => setPanel(null)} onOpen={onOpen} /></DialogBoundary>}
      </div>
      {shown && <DialogBoundary key={`${shown.what}${shown.event.seq}`} onClose={() => setShown(null)}><Panels view={view} shown={shown} onShow={setShown} onClose={() => setShown((now) => (now === shown ? null : now))} /></DialogBoundary>}
      {slot('overRoom', {})}
    </ActionsContext>
  );
}

/** Members of the open room, asked at each connection. */
function useRoomFacts(id: string, connected: boolean) {
  const engine = useEngine();
  const known = useApp((state) => state.rooms[id] !== undefined);
  useEffect(() => {
    if (!connected || !known) return;
    void engine.members.load(id).catch(() => undefined);
  }, [engine, id, connected, known]);
}
