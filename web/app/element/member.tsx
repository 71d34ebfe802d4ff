// The element's conversation and inbox. They are a script of their own, without the viewer.

import { Client } from '@hubbub/sdk';
import { HubbubProvider, useTotalUnread, useUnreadCount } from '@hubbub/sdk/react';
import { Conversation, Inbox } from '@hubbub/sdk/ui';
import { useEffect } from 'react';
import { fetchToken } from './token';
import { createView, type Source, type View } from './view';

function UnreadReporter({ room, onUnread }: Pick<Source, 'room' | 'onUnread'>): null {
  const inRoom = useUnreadCount(room ?? '');
  const total = useTotalUnread();
  const count = room ? inRoom : total;
  useEffect(() => onUnread?.(count), [onUnread, count]);
  return null;
}

export function mount(shadow: ShadowRoot, { url, view, room, tokenUrl, onError, onUnread }: Source): View {
  if (!tokenUrl) throw new TypeError(`<hubbub-chat view="${view}"> needs a \`token-url\``);
  if (view === 'conversation' && !room) throw new TypeError('<hubbub-chat view="conversation"> needs a `room`');
  const client = new Client({ base: url, getToken: () => fetchToken(tokenUrl) });
  client.on('error', onError);
  return createView(shadow, ({ moderator: _moderator, openRoom, ...props }) => (
    <HubbubProvider client={client}>
      {view === 'conversation' && room ? <Conversation room={room} {...props} /> : <Inbox room={openRoom} {...props} />}
      <UnreadReporter room={view === 'conversation' ? room : undefined} onUnread={onUnread} />
    </HubbubProvider>
  ));
}
