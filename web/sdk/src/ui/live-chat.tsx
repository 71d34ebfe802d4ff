// A viewer's view of an open room.

import { createContext, useContext, useEffect, useMemo, useRef, type ReactElement, type ReactNode } from 'react';
import { watchAttention } from '../browser/attention';
import { editKey } from '../browser/drafts';
import { useRoomViewer } from '../react/viewer';
import type { OutgoingMessage, UserId } from '../types';
import type { ViewerMessage } from '../viewer/messages';
import type { RoomViewer } from '../viewer/viewer';
import { Composer as DefaultComposer } from './composer';
import { FloatingReactions as DefaultFloatingReactions } from './floating-reactions';
import { Header as DefaultHeader } from './header';
import { useLiveBlocks } from './live-blocks';
import { useLiveDrafts } from './live-drafts';
import { MessageLog } from './message-log';
import { Pins as DefaultPins } from './pins';
import { viewerRights, without } from './rights';
import { RoomContext, type DisplayedMessage, type RoomView } from './room';
import { Root, useSettings, type CommonProps } from './root';
import { usePause } from './use-pause';

/** The props of `LiveChat`. */
export interface LiveChatProps extends CommonProps {
  /** Create it outside rendering or with `useMemo`. The component starts and stops it. */
  viewer: RoomViewer;
  /** The heading. */
  title?: string;
  /** Offers to delete anyone's message. Set it for the room's moderators; the server refuses everyone else. */
  moderator?: boolean;
  /** Whether the browser keeps unsent text when the page is closed. Defaults to true. */
  persist?: boolean;
}

/** A screen reader cannot keep up with messages that are closer together. */
const ANNOUNCE_GAP_MS = 2_000;
const STATUS_LABELS = {
  idle: 'connecting',
  connecting: 'connecting',
  reconnecting: 'connecting',
  waiting: 'waiting',
  closed: 'closed',
  banned: 'banned',
  expired: 'disconnected',
  refused: 'disconnected',
} as const;

/** Shows an open room's pinned and latest messages, and a composer to signed-in viewers who may post. It needs no provider. */
export function LiveChat(props: LiveChatProps): ReactElement {
  return (
    <Root kind="live" {...props}>
      <LivePane {...props} />
    </Root>
  );
}

/** A viewer knows only the names of the listed messages' authors. */
const NamesContext = createContext<ReadonlyMap<UserId, string>>(new Map());

function WithName({ user, children }: { user: UserId; children: (name: string) => ReactNode }): ReactNode {
  const name = useContext(NamesContext).get(user) ?? '';
  return useMemo(() => children(name), [children, name]);
}

/** Keeps the identity of unchanged messages, so that their rows do not render again. */
const converted = new WeakMap<ViewerMessage, DisplayedMessage>();

function displayed(source: ViewerMessage, me: UserId | null): DisplayedMessage {
  const own = source.user === me;
  const known = converted.get(source);
  if (known?.own === own) return known;
  const { message, author: _author, ...current } = source;
  const result: DisplayedMessage = { ...message, ...current, key: String(source.seq), own, status: 'sent' };
  converted.set(source, result);
  return result;
}

function LivePane({ viewer, title, moderator = false, persist = true }: LiveChatProps): ReactElement {
  const { labels, parts, locale, hide } = useSettings();
  const { Composer = DefaultComposer, FloatingReactions = DefaultFloatingReactions, Header = DefaultHeader, Pins = DefaultPins } = parts;
  const { state, settings, access, roomOptions, viewers, me, messages: live, pins: pinned } = useRoomViewer(viewer);
  const { messages: listed, cause, pause, resume } = usePause(viewer, live);
  const scroller = useRef<HTMLDivElement>(null);
  const messages = useMemo(() => listed.map((message) => displayed(message, me)), [listed, me]);
  const pins = useMemo(() => pinned.map((message) => displayed(message, me)), [pinned, me]);
  const names = useMemo(() => new Map([...pinned, ...listed].map(({ user, author }) => [user, author])), [pinned, listed]);
  const subscribed = state === 'live' || state === 'reconnecting';
  const active = subscribed && me !== null && !settings?.archived;
  const { signals, denied } = roomOptions ?? {};
  const rights = useMemo(() => viewerRights(active, access, moderator, { signals, denied }), [active, access, moderator, signals, denied]);
  // The links depend on the policy, so a new one replaces the function.
  const policy = subscribed && roomOptions?.show_attachments ? access?.viewers : undefined;
  const attachmentUrl = useMemo(() => policy && viewer.attachmentUrl.bind(viewer), [viewer, policy]);
  const draftKey = `${viewer.room}/live`;
  const { drafts, pending } = useLiveDrafts(viewer, me, draftKey, persist, state === 'live');
  const blocks = useLiveBlocks(viewer, me, state === 'live');
  // A live chat shows no message that is pushed, so it reports only that it is not in use.
  useEffect(
    () => (me ? watchAttention((isInUse) => !isInUse && viewer.state === 'live' && viewer.allowPushes()) : undefined),
    [viewer, me],
  );
  const view = useMemo(
    (): RoomView => ({
      me,
      rights: without(rights, hide),
      blocks,
      drafts,
      draftKey,
      WithName,
      react: (seq, emoji, on) => viewer.react(seq, emoji, on),
      edit: (seq, text) => {
        // The editor removes this draft when the confirmation closes it.
        drafts.set(editKey(draftKey, seq), text);
        return viewer.edit(seq, text);
      },
      remove: (seq) => viewer.delete(seq),
      report: (seq, category) => viewer.report(seq, category),
      attachmentUrl,
      onActions: (open) => (open ? pause('actions') : resume('actions')),
    }),
    [viewer, me, rights, blocks, drafts, draftKey, attachmentUrl, hide, pause, resume],
  );

  const follow = (): void => {
    resume();
    scroller.current?.scrollTo({ top: 0 });
  };
  const send = (message: OutgoingMessage): Promise<void> => {
    follow();
    return pending.post(message);
  };
  const isQuiet = (live.at(-1)?.at ?? 0) - (live.at(-2)?.at ?? -Infinity) >= ANNOUNCE_GAP_MS;
  const watching = subscribed && viewers > 0 && <p>{labels.watching(viewers.toLocaleString(locale))}</p>;
  const status = state === 'live' ? cause && cause !== 'actions' && labels.paused : labels[STATUS_LABELS[state]];
  return (
    <RoomContext.Provider value={view}>
      <div className="hubbub-pane">
        <Header of="live" title={title ?? labels.liveChat} detail={watching}>
          <button type="button" className="hubbub-button" onClick={cause ? follow : () => pause('button')}>
            {cause ? labels.resume : labels.pause}
          </button>
        </Header>
        <NamesContext.Provider value={names}>
          {pins.length > 0 && <Pins messages={pins} />}
          <MessageLog
            messages={messages}
            layout="line"
            announce={isQuiet && !cause}
            scroller={scroller}
            onScroll={(atEnd) => (atEnd ? resume('scroll') : pause('scroll'))}
            empty={state === 'live' && labels.noMessages}
          />
        </NamesContext.Provider>
        <FloatingReactions viewer={viewer} canSend={Boolean(view.rights.float)} paused={cause !== undefined} />
        <p role="status" className="hubbub-notice">
          {status}
        </p>
        {active && !rights.post && <p className="hubbub-notice">{labels.readOnly}</p>}
        {view.rights.post && <Composer key={me} onSend={send} />}
      </div>
    </RoomContext.Provider>
  );
}
