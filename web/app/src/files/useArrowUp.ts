// Arrow up in an empty composer means the user's latest message, which may still be waiting for its files.

import { messageOf, type OutgoingMessage } from '@hubbub/sdk';
import { useEffect, type RefObject } from 'react';
import { getApp } from '../model/state';
import { isWrittenBefore } from '../room/revise';
import { useFileService } from './service';
import type { Upload } from './store';

/** Whether the user has sent nothing from the upload's composer since the message with this `cmid`. */
function isLatest({ room, message }: Upload, cmid: string): boolean {
  const { rooms, outbox, me } = getApp();
  const isHere = (other?: Pick<OutgoingMessage, 'thread'> | null): boolean => !!other && other.thread?.root === message?.thread?.root;
  const queued = outbox.filter((entry) => entry.room === room && 'post' in entry.act && isHere(entry.act.post));
  const posted = rooms[room]?.log.spans.at(-1)?.events.filter((event) => event.user === me && isHere(messageOf(event))) ?? [];
  return [...queued, ...posted].every((other) => !isWrittenBefore(cmid, other));
}

/** If the latest message waits for one of `uploads`, the key goes to `onEdit` instead of the composer. */
export function useArrowUp(
  field: RefObject<HTMLTextAreaElement | null>,
  uploads: readonly Upload[],
  onEdit: (message: OutgoingMessage) => void,
): void {
  const { uploads: queue } = useFileService();
  const last = uploads.findLast(({ message }) => message);
  useEffect(() => {
    const element = field.current;
    const message = last?.message;
    if (!element || !message) return undefined;
    const onKey = (event: KeyboardEvent): void => {
      if (event.key !== 'ArrowUp' || element.value !== '' || !isLatest(last, last.elsewhere?.id ?? queue.cmidOf(message))) return;
      event.preventDefault();
      event.stopPropagation();
      if (message.text && queue.canUnsend(message)) onEdit(message);
    };
    element.addEventListener('keydown', onKey);
    return () => element.removeEventListener('keydown', onKey);
  }, [field, last, onEdit, queue]);
}
