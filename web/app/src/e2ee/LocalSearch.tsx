// Searches encrypted rooms in the browser. The query stays out of the URL, which a reload would send to the server.

import { messageOf } from '@hubbub/sdk';
import { useDeferredValue, useState, type ReactNode } from 'react';
import { List, SearchField } from '../components/List';
import { usePlain } from '../markdown/usePlain';
import { fromWire } from '../model/compose';
import { encryptedRooms } from '../model/encryption';
import { timeOf } from '../model/rows';
import { getApp, useApp } from '../model/state';
import { excerpt } from '../search/excerpt';
import { MessageResult, ResultPage } from '../search/results';
import { say } from '../words';
import { t } from '../words/features/e2ee';
import { HistoryProgress } from './HistoryProgress';
import { matchingWords, searchable, termsOf } from './matching';
import { useHistory, type LocalMessage } from './useHistory';

const indexed = new WeakMap<LocalMessage, string>();
const withFileNames = (text: string, { attachments = [] }: LocalMessage): string =>
  [text, ...attachments.map(({ name }) => name).filter((name) => !text.includes(name))].join(' ');
const focusField = (box: HTMLElement | null): void => box?.querySelector('input')?.focus();

function matches(message: LocalMessage, terms: string[]): boolean {
  const text = indexed.get(message) ?? searchable(withFileNames(fromWire(message.text, getApp().people).text, message));
  indexed.set(message, text);
  return !message.unreadable && terms.every((term) => text.includes(term));
}

/** Searches all encrypted rooms if `room` is empty. */
export default function LocalSearch({ room }: { room: string }): ReactNode {
  const rooms = useApp(() => encryptedRooms().sort().join()).split(',');
  const history = useHistory(rooms.filter((each) => !room || each === room));
  const [query, setQuery] = useState('');
  const terms = termsOf(useDeferredValue(query));
  const title = t(room ? 'search.room' : 'search.all');
  return (
    <ResultPage title={title}>
      <div role="search" ref={focusField}>
        <SearchField label={title} value={query} onChange={setQuery} />
      </div>
      <p className="text-sm text-ink-2">{t('search.private')}</p>
      <HistoryProgress history={history} />
      {terms.length > 0 && (
        <List
          source={{ data: history, reload: () => undefined }}
          items={history.messages.filter((message) => matches(message, terms))}
          empty={history.complete ? t('search.none') : say('loading')}
        >
          {(message) => <Hit key={`${message.event.room}/${message.event.seq}`} message={message} terms={terms} />}
        </List>
      )}
    </ResultPage>
  );
}

function Hit({ message, terms }: { message: LocalMessage; terms: string[] }): ReactNode {
  const { room, seq, user } = message.event;
  const text = withFileNames(usePlain(message), message);
  return (
    <MessageResult
      href={`/r/${room}/${seq}`}
      room={room}
      message={{ room, seq, user, at: timeOf(message.event), text: '', thread: messageOf(message.event)?.thread }}
      snippet={excerpt(text, matchingWords(text, terms)).map((part, index) => (index % 2 === 1 ? <mark key={index}>{part}</mark> : part))}
    />
  );
}
