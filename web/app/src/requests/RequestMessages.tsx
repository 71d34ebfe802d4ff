// A requested room's latest messages, read-only. It sends nothing to the room, and loads no attachments or link previews.

import { liveSpan, marksOf, messageOf, SYSTEM_USER, type Event, type Room } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { Tile } from '../components/Avatar';
import { EmptyState } from '../components/EmptyState';
import { Icon } from '../components/Icon';
import { Pending } from '../components/List';
import { Text } from '../markdown/Text';
import { contentOf } from '../model/message';
import { useApp } from '../model/state';
import { isTextless } from '../model/threads';
import { briefOf, exactOf } from '../model/times';
import { useEngine, usePerson } from '../model/use';
import { useLoad } from '../model/useLoad';
import { ReportDialog } from '../moderation/dialogs';
import { say } from '../words';
import { t as moderationText } from '../words/features/moderation';
import { t } from '../words/features/requests';

const SHOWN_MAX = 50;

export function RequestMessages({ room }: { room: Room }): ReactNode {
  const { client } = useEngine();
  const { state, log } = room;
  const connection = useApp((app) => app.connection);
  const page = useLoad(`${state.room} ${connection}`, () => client.rooms.freshen(state.room).then(() => true));
  if (state.kind === 'workspace')
    return (
      <EmptyState
        icon="people"
        title={state.settings.name ?? ''}
        text={state.settings.topic || say('header.members', { count: state.members })}
      >
        {null}
      </EmptyState>
    );
  const messages = (liveSpan(log)?.events ?? [])
    .filter((event) => messageOf(event) && !isTextless(event, log.marks) && event.user !== SYSTEM_USER && !marksOf(log, event.seq).deleted)
    .slice(-SHOWN_MAX);
  return (
    // The reversed column starts scrolled to the end.
    <div
      role="log"
      aria-label={say('list.messages')}
      tabIndex={0}
      className="flex min-h-0 flex-1 flex-col-reverse overflow-y-auto p-4 -outline-offset-2 md:px-7"
    >
      <div className="space-y-3">
        {messages.map((event) => (
          <Message key={event.seq} room={room} event={event} />
        ))}
        {messages.length === 0 &&
          (page.data ? <p className="text-center text-sm text-ink-2">{t('noMessages')}</p> : <Pending source={page} />)}
      </div>
    </div>
  );
}

function Message({ room: { state, log }, event }: { room: Room; event: Event }): ReactNode {
  const me = useApp((app) => app.me);
  const name = usePerson(event.user);
  const [reporting, setReporting] = useState(false);
  const encrypted = event.seq > (state.encrypted_since ?? Infinity);
  const { text, imported } = encrypted ? { text: '', imported: false } : contentOf(event, marksOf(log, event.seq));
  const report = moderationText('report');
  return (
    <article className="flex items-start gap-3">
      <Tile id={event.user} name={name} size={36} user />
      <div className="min-w-0 flex-1">
        <header className="flex items-baseline gap-2 leading-5">
          <bdi className="truncate font-semibold">{name}</bdi>
          <span title={exactOf(event.at)} className="shrink-0 text-xs text-ink-3">
            {briefOf(event.at)}
          </span>
        </header>
        {encrypted ? <p className="text-sm text-ink-2 italic">{t('encrypted')}</p> : <Text text={text} imported={imported} me={me} />}
        {Boolean(messageOf(event)?.attachments?.length) && <p className="text-sm text-ink-2 italic">{t('attachments')}</p>}
      </div>
      <button type="button" className="icon-btn" aria-label={report} title={report} onClick={() => setReporting(true)}>
        <Icon name="alert" size={18} />
      </button>
      {reporting && <ReportDialog room={state} seq={event.seq} text={text} onClose={() => setReporting(false)} />}
    </article>
  );
}
