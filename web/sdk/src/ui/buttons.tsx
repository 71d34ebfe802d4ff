// The buttons of a bot's message.

import { useEffect, useState, type ReactNode } from 'react';
import { buttonsOf, clickButton } from '../bots/buttons';
import type { Client } from '../client';
import { SYSTEM_USER } from '../events';
import { useConnection } from '../react/connection';
import { storeOf, useClient } from '../react/provider';
import type { Bots, RoomId, UserId } from '../types';
import { useRoomView, type DisplayedMessage } from './room';
import { useSettings } from './root';
import { useRequest } from './use-request';

/** An account is a bot from its creation, so each author is looked up once. */
class BotAccounts {
  private readonly client: Client;
  private readonly answers = new Map<UserId, Promise<boolean>>([[SYSTEM_USER, Promise.resolve(true)]]);

  constructor(client: Client) {
    this.client = client;
  }

  includes(user: UserId): Promise<boolean> {
    const answer = this.answers.get(user) ?? this.fetch(user);
    this.answers.set(user, answer);
    return answer;
  }

  private async fetch(user: UserId): Promise<boolean> {
    try {
      return (await this.client.auth.ask<Bots>('/v1/bots')).bots.includes(user);
    } catch {
      this.answers.delete(user);
      return false;
    }
  }
}

/** Anyone can put buttons into custom data, but only those of a bot or the system user work. */
export function Buttons({ room, message: { seq, user, custom } }: { room: RoomId; message: DisplayedMessage }): ReactNode {
  const client = useClient();
  const connected = useConnection().state === 'open';
  const { rights } = useRoomView();
  const { labels } = useSettings();
  const { busy, outcome, run } = useRequest();
  const [isBot, setIsBot] = useState(false);
  useEffect(() => {
    if (connected) void storeOf(client, BotAccounts).includes(user).then(setIsBot);
  }, [client, connected, user]);
  if (!isBot || seq === null) return null;
  return (
    <>
      <div className="hubbub-buttons" aria-busy={busy}>
        {buttonsOf(custom).map(({ id, label, style, disabled }, index) => (
          <button
            key={index}
            type="button"
            className="hubbub-button"
            data-style={style}
            disabled={disabled === true || !rights.click}
            onClick={() => busy || run(clickButton(client, room, seq, id), labels.clicked(label))}
          >
            <bdi>{label}</bdi>
          </button>
        ))}
      </div>
      {outcome}
    </>
  );
}
