// Buttons in a message's custom data, and their clicks.

import type { Client } from '../client';
import { uuidv7 } from '../ids';
import type { ButtonClick, Custom, RoomId } from '../types';
import { watchSignal } from '../watch-signal';

const KEY = 'hubbub:buttons';

/** A button below a message. Only the buttons of a bot or the system user can be clicked. */
export interface Button {
  /** Identifies the button in a click. */
  id: string;
  /** Plain text. */
  label: string;
  /** How to draw it. Neutral by default. */
  style?: 'primary' | 'danger';
  /** A disabled button is shown, but refuses clicks. */
  disabled?: boolean;
}

/** The valid buttons in a message's current custom data. */
export function buttonsOf(custom: Custom | null | undefined): Button[] {
  const buttons: unknown = custom?.[KEY];
  if (!Array.isArray(buttons)) return [];
  return buttons.filter((button: Partial<Button> | null) => typeof button?.id === 'string' && typeof button.label === 'string') as Button[];
}

/** Custom data with these buttons, for a post or an edit. */
export function withButtons(buttons: readonly Button[], custom: Custom = {}): Custom {
  return { ...custom, [KEY]: buttons };
}

/** Rejects with `not_found` if the message no longer has the button. Pass the same `key` to retry: the click then has the same `id`. */
export function clickButton(client: Client, room: RoomId, seq: number, button: string, key: string = uuidv7()): Promise<ButtonClick> {
  return client.auth.ask(`/v1/rooms/${room}/messages/${seq}/clicks`, { method: 'POST', body: { button }, key });
}

/** Reports clicks on this bot's messages while it is connected, until you call the result. A webhook also gets those in between. */
export function onButtonClick(client: Client, listener: (click: ButtonClick) => void): () => void {
  return watchSignal(client, 'button.clicked', ({ data }) => listener(JSON.parse(data) as ButtonClick));
}
