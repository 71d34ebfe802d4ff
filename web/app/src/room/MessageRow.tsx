// One message: who, when, what, and what others said about it. Looks the same before and after it is acknowledged.

import { canWithdraw, fallbackText, isPinned, mentionsUser, messageOf, standing, SYSTEM_USER, withCustom, type Entry, type Event, type Marks, type RoomKind } from '@hubbub/sdk';
import { memo, useState } from 'react';
import { Avatar } from '../components/Avatar';
import { Icon } from '../components/Icon';
import { ProfileTrigger } from '../components/ProfileTrigger';
import { useEncryptionHooks } from '../model/encryption';
import { contentOf } from '../model/message';
import { refusedEdit } from '../model/overlay';
import { isModeratorReason } from '../model/permissions';
import { rowKey, timeOf } from '../model/rows';
import { useApp } from '../model/state';
import { useRoles } from '../model/useRoles';
import { bareClockOf, clockOf, exactOf } from '../model/times';
import { usePerson } from '../model/use';
import { Text } from '../markdown/Text';
import { usePlain } from '../markdown/usePlain';
import { Boundary } from '../shell/Boundary';
import { lazy } from '../shell/lazy';
import { registered, slot } from '../shell/registry';
import { useActions } from './actions';
import { Quote } from './Quote';
import { Reactions } from './Reactions';
import { Ticks } from './Ticks';
import { Tools } from './Tools';
import { useGestures } from './useGestures';
import { useIsBlocked } from '../model/moderation';
import { say } from '../words';
import { sayNodes } from '../words/nodes';

const RefusedEdit = lazy(() => import('./RefusedEdit'));

interface RowProps {
  event: Event; marks: Marks; pending: Entry | null; room: string; kind: RoomKind; reply: number | null;
  first: boolean; mine: boolean; me: string; active: boolean; tools: boolean; flash: boolean;
}

export const MessageRow = memo(function MessageRow({ event, marks, pending, room, kind, reply, first, mine, me, active, tools, flash }: RowProps) {
  const actions = useActions();
  const name = usePerson(event.user);
  const gestures = useGestures((box) => actions.show('menu', event, box), () => { if (!marks.deleted) actions.reply(event); });
  const refused = useApp((state) => (mine ? refusedEdit(state.outbox, room, event.seq) : undefined));
  const at = timeOf(event);
  const edit = marks.edits.at(-1);
  useEncryptionHooks();
  const { text, imported, attachments, unreadable, warning, note } = contentOf(event, marks);
  const summary = usePlain({ text, imported });
  const deleted = marks.deleted !== null;
  const reactions = deleted ? [] : standing(marks);
  const pinned = isPinned(marks);
  const loud = !deleted && !mine && mentionsUser(text, me, messageOf(event)?.origin != null);
  const failed = pending?.state === 'failed';
  const posted = deleted ? null : messageOf(event);
  const stored = posted && withCustom(posted, marks);
  const message = stored && attachments ? { ...stored, attachments } : stored;
  const parts = registered('messagePart');
  const textHidden = message && parts.some((part) => part.when(message, text, event.user) && part.hidesText?.(message, text));
  const [revealed, setRevealed] = useState(false);
  if (useIsBlocked(event.user) && !revealed) {
    return (
      <article data-key={rowKey(event, me)} data-seq={event.seq} tabIndex={active ? 0 : -1} aria-label={say('message.blocked')} className="px-5 py-1 text-sm text-ink-3 focus-visible:-outline-offset-2 md:px-7">
        {say('message.blocked')} · <button type="button" className="text-accent-text hover:underline pointer-coarse:min-h-11" onClick={() => setRevealed(true)}>{say('message.reveal')}</button>
      </article>
    );
  }
  const system = event.user === SYSTEM_USER && posted && registered('systemMessage').find(({ when }) => when(posted));
  if (system) {
    return <article data-key={rowKey(event, me)} data-seq={event.seq} tabIndex={active ? 0 : -1} className="min-h-8 px-5 py-1.5 text-sm focus-visible:-outline-offset-2 md:px-7"><Boundary><system.Component event={event} /></Boundary></article>;
  }
  return (
    <article
      data-key={rowKey(event, me)} data-seq={pending ? undefined : event.seq} data-state={pending?.state ?? 'done'} data-mine={mine || undefined} tabIndex={active ? 0 : -1} data-first={first || undefined} {...(pending ? {} : gestures)}
      aria-label={say('message.label', { name, when: clockOf(at), text: deleted ? say('message.deleted') : (summary || fallbackText(pending?.uploads ?? [])).slice(0, 200) })}
      className={`message group relative flex gap-3 px-5 md:px-7 ${first ? 'pt-2.5' : 'pt-0.5'} pb-0.5 ${flash ? 'flash' : ''} ${loud ? 'border-s-3 border-loud bg-loud-soft/60' : pinned ? 'border-s-3 border-accent/60' : 'border-s-3 border-transparent'} ${tools ? 'bg-hover' : ''} focus-visible:-outline-offset-2`}
    >
      <div className="message-gutter w-9 shrink-0 pt-0.5">
        {first && <ProfileTrigger user={event.user} picture><Avatar id={event.user} size={36} /></ProfileTrigger>}
        <time dateTime={new Date(at).toISOString()} title={exactOf(at)} className={`block pt-0.5 text-end text-[0.6875rem] leading-5 whitespace-nowrap text-ink-3 tabular-nums ${tools ? '' : 'opacity-0'}`}>{bareClockOf(at)}</time>
      </div>
      <div className="message-body max-w-4xl min-w-0 flex-1">
        {first && (
          <header className="flex items-baseline gap-2 leading-5">
            <b dir="auto" className="truncate font-semibold"><ProfileTrigger user={event.user} tabbable={tools}>{name}</ProfileTrigger></b>
            {slot('authorBadge', { user: event.user, room })}
            <time dateTime={new Date(at).toISOString()} title={exactOf(at)} className="shrink-0 text-xs text-ink-3">{clockOf(at)}</time>
            {pinned && <PinnedLabel />}
          </header>
        )}
        {pinned && !first && <PinnedLabel />}
        {reply !== null && <Quote room={room} seq={reply} from={event.seq} />}
        {deleted ? <Tombstone event={event} marks={marks} /> : (
          <div className={`${edit ? 'edited' : ''} ${failed ? 'text-ink-2' : ''}`}>
            {unreadable ? <p data-unreadable className="text-sm text-ink-2 italic">{text}</p> : !textHidden && <Text text={text} imported={imported} me={me} />}
            {edit && <button type="button" className="ms-1.5 text-xs text-ink-3 hover:underline" title={say('message.showEdits')} onClick={(click) => actions.show('edits', event, click.currentTarget.getBoundingClientRect())}>{say('message.edited')}</button>}
          </div>
        )}
        {message && parts.map(({ when, Component }, index) => when(message, text, event.user) && <Boundary key={index}><Component event={event} message={message} text={text} pending={pending !== null} /></Boundary>)}
        {pending?.uploads && slot('pendingUploads', { entry: pending })}
        {warning && <p className="flex items-center gap-1 text-xs text-danger"><Icon name="alert" size={12} />{warning}</p>}
        {reactions.length > 0 && <Reactions event={event} reactions={reactions} me={me} />}
        {slot('messageFooter', { event, deleted })}
        {refused && <Boundary><RefusedEdit event={event} entry={refused} editable={!deleted} /></Boundary>}
        {pending && canWithdraw(pending) && slot('unsentFooter', { entry: pending, event })}
      </div>
      {note && <span role="img" aria-label={note} title={note} className="self-end pb-1 text-ink-3"><Icon name="info" size={14} /></span>}
      {mine && !deleted && <Ticks event={event} pending={pending} room={room} direct={kind === 'direct'} />}
      {tools && !pending && !deleted && <Tools event={event} mine={mine} />}
    </article>
  );
});

const PinnedLabel = () => <span className="flex items-center gap-1 text-xs text-accent-text"><Icon name="pin" size={12} />{say('message.pinned')}</span>;

function Tombstone({ event, marks }: { event: Event; marks: Marks }) {
  const by = marks.deleted!.user;
  useRoles(event.room, marks.deleted!.reason && by === event.user ? [by] : []);
  const showsReason = useApp(({ rooms, members }) => marks.deleted!.reason && rooms[event.room] && isModeratorReason(rooms[event.room]!.state, members[event.room], event.user, by));
  return (
    <p className="flex items-center gap-1.5 text-sm text-ink-3 italic">
      <Icon name="trash" size={14} />{by === event.user ? say('message.deletedOwn') : <span>{sayNodes('message.deletedBy', { name: <ProfileTrigger user={by} tabbable={false} /> })}</span>}{showsReason ? ` ${say('message.reason', { reason: marks.deleted!.reason! })}` : ''}
    </p>
  );
}
