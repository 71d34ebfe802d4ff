// A room's messages, and the actions on them, as a hook.

import { useEffect, useMemo, useSyncExternalStore } from 'react';
import { PageState } from '../browser/page-state';
import type { Client } from '../client';
import { editUnsent } from '../edit-unsent';
import { messageOf } from '../events';
import type { Entry } from '../outbox';
import type { OutgoingMessage, RoomId } from '../types';
import type { NewUpload } from '../upload-queue';
import { storeOf, useClient } from './provider';
import { useShown } from './shown';
import { NOT_LOADED, Timeline, type TimelineState } from './timeline';

/** The options of `useMessages`. */
export interface MessagesOptions {
  /** While true, the listed messages are marked as read, and pushes are held back. Pass whether the user can see the end of the list. */
  autoRead?: boolean;
}

/** The functions that `useMessages` returns. They keep their identity until the room or the client changes. */
export interface MessageActions {
  /**
   * Lists the message as `pending` and sends it, also after a reconnect. It keeps its place while `files` are uploaded.
   * Resolves when it is queued; rejects if the outbox is full.
   */
  readonly send: (message: string | OutgoingMessage, files?: readonly NewUpload[]) => Promise<void>;
  /** Sends the failed message with this `key` again. If the server refused it, it becomes a new message with a new key. */
  readonly retry: (key: string) => Promise<void>;
  /** Replaces the text of the pending or failed message with this `key`. A pending one keeps its place, and a failed one is retried. */
  readonly editUnsent: (key: string, text: string) => Promise<void>;
  /** Removes the failed or `queued` message with this `key`. Another pending message may already be stored, and stays. */
  readonly discard: (key: string) => Promise<void>;
  /** Replaces a message's text. The list changes at once; a refusal undoes that, and rejects with a `RequestError`. */
  readonly edit: (seq: number, text: string) => Promise<void>;
  /** Deletes a message. A refusal is handled as in `edit`. */
  readonly remove: (seq: number) => Promise<void>;
  /** Adds a reaction, or removes it if `on` is false. A refusal is handled as in `edit`. */
  readonly react: (seq: number, emoji: string, on?: boolean) => Promise<void>;
  /** Prepends a page of messages. It never rejects: a failure sets `error`. */
  readonly loadOlder: () => Promise<void>;
  /** Marks the listed messages as read, on all the user's devices. */
  readonly markRead: () => void;
}

/** Moves the read marker over an own message that directly follows it, so that the marker does not fall behind. */
class OwnMessageReader {
  constructor(client: Client) {
    client.on('said', (frame) => {
      if (!('event' in frame) || frame.event.user !== client.rooms.me || !messageOf(frame.event)) return;
      const { room, seq, ordinal } = frame.event;
      const state = client.rooms.all.get(room)?.state;
      if (state?.read_ordinal === ordinal - 1 && state.unread_from == null) client.read(room, seq, ordinal);
    });
  }
}

function actionsOf(client: Client, room: RoomId, { loadOlder, markRead }: Timeline): MessageActions {
  const { outbox } = client;
  const confirm = async (queued: Promise<Entry>): Promise<void> => {
    const entry = await queued;
    try {
      await client.stored(entry);
    } catch (error) {
      if (outbox.entries.some(({ cmid, state }) => cmid === entry.cmid && state === 'failed')) await outbox.discard(entry.cmid);
      throw error;
    }
  };
  return {
    send: async (message, files = []) => {
      storeOf(client, OwnMessageReader);
      client.typing(room, false);
      const post = typeof message === 'string' ? { text: message } : message;
      await (files.length > 0 ? storeOf(client, PageState).files.send(room, post, files) : client.send(room, post));
    },
    retry: (key) => outbox.retry(key),
    editUnsent: (key, text) => editUnsent(client, room, key, text),
    discard: async (key) => {
      await outbox.withdraw(key);
    },
    edit: (seq, text) => confirm(client.edit(room, seq, text)),
    remove: (seq) => confirm(client.delete(room, seq)),
    react: (seq, emoji, on = true) => confirm(client.react(room, seq, emoji, on)),
    loadOlder,
    markRead,
  };
}

/** Returns a room's messages and the actions on them. It loads the newest page, and what was missed after a reconnect. */
export function useMessages(room: RoomId, { autoRead = false }: MessagesOptions = {}): TimelineState & MessageActions {
  const client = useClient();
  const timeline = useMemo(() => new Timeline(client, room), [client, room]);
  const actions = useMemo(() => actionsOf(client, room, timeline), [client, room, timeline]);
  const state = useSyncExternalStore(timeline.subscribe, timeline.get, () => NOT_LOADED);
  useShown(room);
  useEffect(() => {
    if (autoRead && !state.loading) timeline.markRead();
  }, [autoRead, timeline, state.loading, state.messages]);
  useEffect(() => {
    const { seenLists } = storeOf(client, PageState);
    if (autoRead) seenLists.add(timeline);
    return () => void seenLists.delete(timeline);
  }, [client, autoRead, timeline]);
  return useMemo(() => ({ ...state, ...actions }), [state, actions]);
}
