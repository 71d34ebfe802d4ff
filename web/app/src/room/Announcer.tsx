// Tells a screen reader of new messages in the open room and thread. The list cannot be a live region: scrolling adds rows to it.

import type { Event, RoomId } from '@hubbub/sdk';
import { useEffect, useState, type ReactNode } from 'react';
import { getApp } from '../model/state';
import { useEngine } from '../model/use';
import { announcementOf, isAnnounced } from './announcements';

/** Long enough for the author's name to load and the text to be decrypted. */
const COLLECT_MS = 500;
/** The shortest time between two announcements. */
const PAUSE_MS = 3_000;

export function Announcer({ room, thread }: { room: RoomId; thread: number | null }): ReactNode {
  const { client } = useEngine();
  const [spoken, setSpoken] = useState({ text: '', at: 0 });
  useEffect(() => {
    const waiting: Event[] = [];
    let timer: ReturnType<typeof setTimeout> | undefined;
    let last = -Infinity;
    const announce = (): void => {
      last = performance.now();
      const text = announcementOf(waiting.splice(0), getApp());
      if (!text) return;
      const page: Document & { ariaNotify?: (text: string) => void } = document;
      if (page.ariaNotify) page.ariaNotify(text);
      else setSpoken({ text, at: last });
    };
    const stop = client.rooms.on('live', (event) => {
      if (document.hidden || !isAnnounced(event, room, thread, getApp())) return;
      if (waiting.length === 0) timer = setTimeout(announce, Math.max(COLLECT_MS, last + PAUSE_MS - performance.now()));
      waiting.push(event);
    });
    return () => {
      stop();
      clearTimeout(timer);
    };
  }, [client, room, thread]);
  // A new element, so that the same words are spoken again.
  return (
    <p aria-live="polite" data-announcer className="sr-only">
      <span key={spoken.at}>{spoken.text}</span>
    </p>
  );
}
