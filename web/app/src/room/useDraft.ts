// The unsent text of a room: kept in this browser at each key, on the node when the hand rests; and taken over from other devices.

import { useEffect, useMemo, useRef } from 'react';
import { isEncrypted } from '../model/encryption';
import { getApp, useApp } from '../model/state';
import { useEngine } from '../model/use';

const REST_MS = 1_000;

/** A thread's draft has the key `<room>/<root>` and stays in this browser, as does the draft of an encrypted room. */
const isLocal = (key: string): boolean => key.includes('/') || isEncrypted(key);

export function useDraft(room: string, editing: boolean, show: (wire: string) => void) {
  const engine = useEngine();
  const said = useRef<string>('');
  /** Texts that this composer has sent and the room's state does not show yet, oldest first. */
  const sent = useRef<string[]>([]);
  /** The draft in the room's state when it was last handled. */
  const seen = useRef('');
  const timer = useRef<ReturnType<typeof setTimeout> | null>(null);
  const theirs = useApp((state) => (!isLocal(room) && state.rooms[room]?.state.draft) || '');

  const draft = useMemo(() => {
    const current = () => getApp().drafts[room] ?? '';
    const say = () => {
      if (timer.current) clearTimeout(timer.current);
      timer.current = null;
      const text = current();
      if (text === said.current || isLocal(room)) return;
      const before = said.current;
      said.current = text;
      sent.current.push(text);
      void engine.client.draft(room, text).then((kept) => {
        if (!kept) sent.current = sent.current.filter((each) => each !== text);
        // The state may not change, so the effect below would not see this confirmation.
        else if (text === seen.current) sent.current = sent.current.slice(sent.current.indexOf(text) + 1);
        // Not said: what the node has is what it had, and this text is still ours alone.
        if (kept || said.current !== text) return;
        said.current = before;
        timer.current ??= setTimeout(say, REST_MS);
      });
    };
    return {
      current,
      change(wire: string) {
        engine.setDraft(room, wire);
        if (timer.current) clearTimeout(timer.current);
        timer.current = setTimeout(say, REST_MS);
      },
      clear() { engine.setDraft(room, ''); say(); },
      leave: say,
    };
  }, [engine, room]);

  const opened = useRef(false);
  useEffect(() => {
    if (opened.current && theirs === seen.current) return;
    seen.current = theirs;
    if (!opened.current) {
      opened.current = true;
      const kept = getApp().drafts[room];
      said.current = theirs;
      if (kept === undefined && theirs) engine.setDraft(room, theirs);
      if ((kept ?? theirs) && !editing) show(kept ?? theirs);
      if (kept !== undefined && kept !== theirs) timer.current = setTimeout(draft.leave, REST_MS);
      return;
    }
    // A late confirmation of an earlier text is not a change from another device.
    const confirmed = sent.current.indexOf(theirs);
    sent.current = confirmed < 0 ? [] : sent.current.slice(confirmed + 1);
    if (confirmed >= 0 || theirs === said.current || isLocal(room)) return;
    const untouched = draft.current() === said.current;
    said.current = theirs;
    if (!untouched) return;
    engine.setDraft(room, theirs);
    if (!editing) show(theirs);
  }, [theirs, room, editing, show, engine, draft]);
  useEffect(() => {
    if (!room.includes('/')) engine.writing = room;
    addEventListener('pagehide', draft.leave);
    return () => {
      removeEventListener('pagehide', draft.leave);
      draft.leave();
      if (engine.writing === room) engine.writing = null;
    };
  }, [engine, room, draft]);
  return draft;
}
