// Decodes and inspects events, including kinds from a newer server. An unknown event keeps its seq and has no other effect.

import type { Event, Message, Page, ServerEvent, UserId } from './types';

/** The author of events that the server makes itself. It has no profile. */
export const SYSTEM_USER: UserId = 'ffffffff-ffff-ffff-ffff-ffffffffffff';
/** The bot account of the AI assistant. */
export const ASSISTANT_USER: UserId = 'aaaaaaaa-aaaa-8aaa-aaaa-aaaaaaaaaaaa';

export const messageOf = ({ body }: Event): Message | null => (typeof body !== 'string' && 'message' in body ? body.message : null);

/** A kind without fields arrives as a string. As `{ kind: {} }` it is safe for code that tests kinds with `in`. */
const asObject = <T>(value: T): T => (typeof value === 'string' ? ({ [value]: {} } as T) : value);

function decodeEvent(event: Event): void {
  if (event.body !== 'erased') event.body = asObject(event.body);
}

export function decodePage<T extends Pick<Page, 'events' | 'marks'>>(page: T): T {
  [...page.events, ...page.marks].forEach(decodeEvent);
  return page;
}

export function decodeFrame(text: string): ServerEvent {
  const frame = asObject(JSON.parse(text) as ServerEvent);
  if ('event' in frame) decodeEvent(frame.event);
  else if ('events' in frame) frame.events.events.forEach(decodeEvent);
  else if ('history' in frame) decodePage(frame.history);
  return frame;
}

/** Whether a message holds custom data and nothing to read, so that a message list leaves it out. */
export const isCustomOnly = (message: Pick<Message, 'text' | 'custom' | 'attachments'> | null | undefined): boolean =>
  Boolean(message?.custom && !message.text && !message.attachments?.length);
