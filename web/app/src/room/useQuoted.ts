// The author and current text of a message that is being quoted, loaded if necessary.

import { EMPTY_LOG, eventAt, marksOf } from '@hubbub/sdk';
import { useEffect } from 'react';
import { usePlain } from '../markdown/usePlain';
import { useEncryptionHooks } from '../model/encryption';
import { contentOf } from '../model/message';
import { useApp } from '../model/state';
import { useEngine } from '../model/use';
import { useForwardedText } from '../model/useForwardedText';
import { say } from '../words';

/** `keep` is the seq whose surroundings must stay loaded. */
export function useQuoted(room: string, seq: number, keep: number): { user: string | undefined; line: string } {
  const engine = useEngine();
  const event = useApp((state) => eventAt(state.rooms[room]?.log ?? EMPTY_LOG, seq));
  const marks = useApp((state) => marksOf(state.rooms[room]?.log ?? EMPTY_LOG, seq));
  const wanted = useApp((state) => !event && state.connection === 'open');
  useEffect(() => {
    if (wanted) void engine.client.rooms.load(room, { around: seq, limit: 20 }, keep).catch(() => undefined);
  }, [engine, room, seq, keep, wanted]);
  useEncryptionHooks();
  const content = contentOf(event, marks);
  const text = usePlain({ ...content, text: useForwardedText(room, seq, content.text) });
  return { user: event?.user, line: !event ? '…' : marks.deleted || event.body === 'erased' ? say('quote.deleted') : text };
}
