// The page frame and the message list that search, followed threads and saved messages share.

import type { CurrentMessage } from '@hubbub/sdk';
import { useEffect, type ReactNode } from 'react';
import { Link } from 'wouter';
import { Avatar } from '../components/Avatar';
import { Icon } from '../components/Icon';
import { List, Pending } from '../components/List';
import { PersonName } from '../components/PersonName';
import { ProfileTrigger } from '../components/ProfileTrigger';
import { usePlain } from '../markdown/usePlain';
import { isEncrypted } from '../model/encryption';
import { useIsBlocked } from '../model/moderation';
import { roomName } from '../model/names';
import { useApp } from '../model/state';
import { briefOf, exactOf } from '../model/times';
import { useForwardedText } from '../model/useForwardedText';
import type { Pages } from '../model/usePages';
import { useQuoted } from '../room/useQuoted';
import { say } from '../words';
import { t } from '../words/features/search';
import { restorePosition, savedPosition, savePosition } from './resultPosition';

export function ResultPage({ title, children }: { title: string; children: ReactNode }): ReactNode {
  return (
    <>
      <header className="flex h-14 shrink-0 items-center gap-2 border-b border-line ps-4 pe-2 md:ps-8">
        <h1 className="flex-1 text-lg font-semibold tracking-tight">{title}</h1>
        <Link href="/" className="icon-btn" aria-label={say('header.back')}>
          <Icon name="close" />
        </Link>
      </header>
      <div ref={restorePosition} onClickCapture={savePosition} className="min-h-0 flex-1 overflow-y-auto p-4 md:px-8 md:py-6">
        <div className="max-w-3xl space-y-4">{children}</div>
      </div>
    </>
  );
}

export function ResultList<Item>({
  pages,
  items,
  empty,
  children,
}: {
  pages: Pages<unknown>;
  items: Item[];
  empty: string;
  children: (item: Item) => ReactNode;
}): ReactNode {
  const { rows = 0 } = savedPosition();
  useEffect(() => (items.length < rows ? pages.more?.() : undefined));
  return (
    <>
      <List initialRows={rows} source={pages} items={items} empty={pages.more ? t('noneYet') : empty} onMore={pages.more}>
        {children}
      </List>
      {pages.data && pages.error !== undefined && <Pending source={pages} />}
    </>
  );
}

interface MessageResultProps {
  href: string;
  room: string;
  /** Absent if it was deleted. */
  message?: CurrentMessage;
  /** Replaces the message's text. */
  snippet?: ReactNode;
  /** Replaces the room's name. */
  place?: ReactNode;
  footer?: ReactNode;
  action?: ReactNode;
}

const DecryptedLine = ({ room, seq }: CurrentMessage): string => useQuoted(room, seq, seq).line;

/** A reply, for the footer of its root. */
export function ReplyLine({ message }: { message: CurrentMessage }): ReactNode {
  const text = usePlain({ text: useForwardedText(message.room, message.seq, message.text), imported: false });
  if (useIsBlocked(message.user)) return null;
  return (
    <span className="mt-1 flex items-start gap-2 text-sm">
      <Avatar id={message.user} size={20} />
      <span className="line-clamp-3 min-w-0 wrap-anywhere">
        <b className="font-semibold">
          <PersonName id={message.user} />
        </b>{' '}
        <bdi>{isEncrypted(message.room) ? <DecryptedLine {...message} /> : text}</bdi>
      </span>
    </span>
  );
}

export function MessageResult({ href, room, message, snippet, place, footer, action }: MessageResultProps): ReactNode {
  const text = usePlain({ text: useForwardedText(room, message?.seq, message?.text ?? ''), imported: false });
  const isBlocked = useIsBlocked(message?.user);
  const where = useApp(
    ({ rooms: { [room]: known }, people, members, me }) =>
      known && (known.state.kind === 'channel' ? '#' : '') + roomName(known, people, members[room], me),
  );
  return (
    <li className="result flex items-center gap-1 p-1">
      <Link href={href} className="flex min-w-0 flex-1 gap-3 rounded-lg p-2 hover:bg-hover">
        <span className="w-9 shrink-0">
          {message && (
            <ProfileTrigger user={message.user} picture nested>
              <Avatar id={message.user} />
            </ProfileTrigger>
          )}
        </span>
        <span className="min-w-0 flex-1">
          <span className="flex flex-wrap items-baseline gap-x-2 text-xs text-ink-2">
            {message && (
              <b className="truncate text-sm font-semibold text-ink">
                <ProfileTrigger user={message.user} nested />
              </b>
            )}
            {place ?? <bdi className="truncate">{where}</bdi>}
            {message?.thread && <span>{t('inThread')}</span>}
            {message && (
              <time className="ms-auto" title={exactOf(message.at)}>
                {briefOf(message.at)}
              </time>
            )}
          </span>
          <span dir="auto" className={`wrap-anywhere ${snippet ? 'block' : 'line-clamp-3'}`}>
            {message && !isBlocked ? (
              (snippet ?? (isEncrypted(room) ? <DecryptedLine {...message} /> : text))
            ) : (
              <i className="text-ink-2">{isBlocked ? say('message.blocked') : t('rootDeleted')}</i>
            )}
          </span>
          {message?.attachments && !isBlocked && (
            <span className="block text-xs text-ink-2">{t('attachments', { count: message.attachments.length })}</span>
          )}
          {footer}
        </span>
      </Link>
      {action}
    </li>
  );
}
