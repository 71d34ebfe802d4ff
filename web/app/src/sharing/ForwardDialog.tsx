// The menu entry and the dialog that forward a message.

import { FORWARD_TEXT, isForward, messageOf, SharingApi, SYSTEM_USER, uuidv7, type Event, type RoomState } from '@hubbub/sdk';
import { isSendKey } from '@hubbub/sdk/browser';
import { useCallback, useEffect, useRef, useState, type SyntheticEvent, type ReactNode } from 'react';
import { Dialog } from '../components/Dialog';
import { ErrorText } from '../components/Form';
import { Icon } from '../components/Icon';
import { PersonName } from '../components/PersonName';
import { Toggle } from '../components/Toggle';
import { usePlain } from '../markdown/usePlain';
import { useApi } from '../model/api';
import { isEncrypted } from '../model/encryption';
import { contentOf } from '../model/message';
import { roomLabel } from '../model/names';
import { marksWith } from '../model/overlay';
import { getApp, toast } from '../model/state';
import { enterSends } from '../model/theme';
import { useEngine } from '../model/use';
import { wireText, type Draft } from '../model/wireText';
import { DialogMessageField } from '../room/DialogMessageField';
import type { MenuItemProps } from '../room/extensions';
import type { View } from '../room/useRoom';
import { DestinationLabel, DestinationPicker, roomOf } from '../rooms/DestinationPicker';
import type { Destination } from '../rooms/destinations';
import { useBusy } from '../rooms/useBusy';
import { t } from '../words/features/sharing';
import { useShared } from './useShared';

export function ForwardMenuItem({ view, event, showDialog }: MenuItemProps): ReactNode {
  if (isEncrypted(event.room) || event.user === SYSTEM_USER) return null;
  return (
    <button
      type="button"
      className="menu-item"
      onClick={() => showDialog((close) => <ForwardDialog view={view} event={event} onClose={close} />)}
    >
      <Icon name="send" size={18} />
      {t('forward')}
    </button>
  );
}

function ForwardDialog({ view, event, onClose }: { view: View; event: Event; onClose: () => void }): ReactNode {
  const engine = useEngine();
  const api = useApi(SharingApi);
  const { settings } = view.room.state;
  const { workspace } = settings;
  const own = contentOf(event, marksWith(view.room, view.marks, event.seq));
  const isNested = isForward(messageOf(event) ?? {});
  const shared = useShared(`${isNested ? 'forward' : 'none'} ${event.room}/${event.seq}`, async () =>
    isNested ? api.original(event.room, event.seq) : { files: [] },
  );
  const hasComment = own.text !== FORWARD_TEXT;
  const [wantsComment, setWantsComment] = useState(false);
  /** What a forward shows, if that is being forwarded. */
  const original = wantsComment ? undefined : shared?.message;
  const excerpt = usePlain(original ? { text: original.text, imported: false } : own);
  const [key] = useState(() => uuidv7());
  const [target, setTarget] = useState<Destination>();
  const [comment, setComment] = useState<Draft>({ text: '', picks: [] });
  const { busy, error, run } = useBusy();
  const form = useRef<HTMLFormElement>(null);
  // A channel's message cannot go to a channel of another workspace.
  const allows = useCallback(
    ({ room, settings: other }: RoomState) =>
      !other.archived && !isEncrypted(room) && (!workspace || (other.workspace ?? workspace) === workspace),
    [workspace],
  );
  useEffect(() => form.current?.querySelector<HTMLElement>('[data-first]')?.focus(), [target]);
  const submit = (submitted: SyntheticEvent): void => {
    submitted.preventDefault();
    if (!target || busy || (isNested && !shared)) return;
    const send = async (): Promise<void> => {
      const room = await roomOf(engine, target);
      const text = await wireText(engine, room, comment);
      await api.forward(room, { room: event.room, seq: event.seq, text, original: (original && hasComment) || undefined }, key);
      toast(t('sent', { room: roomLabel(getApp(), room) ?? target.name }));
      onClose();
    };
    void run(send, { not_found: t('unavailable') });
  };
  return (
    <Dialog title={t('title')} hint={settings.public ? undefined : t('private')} onClose={onClose} top>
      <form ref={form} className="space-y-3" onSubmit={submit}>
        <blockquote className="rounded-lg border border-line bg-panel px-3 py-2 text-sm">
          <b className="font-semibold">
            <PersonName id={(original ?? event).user} />
          </b>
          <p dir="auto" className="line-clamp-3 wrap-anywhere">
            {excerpt}
          </p>
        </blockquote>
        {shared?.message && hasComment && (
          <Toggle label={t('commentOnly')} hint={t('commentOnly.hint')} checked={wantsComment} onChange={setWantsComment} />
        )}
        {target ? (
          <>
            <div role="group" aria-label={t('to')} className="flex items-center gap-2.5 ps-2 font-medium">
              <DestinationLabel destination={target} />
              <button type="button" className="btn btn-quiet" onClick={() => setTarget(undefined)}>
                {t('change')}
              </button>
            </div>
            <DialogMessageField
              label={t('comment')}
              room={target.room}
              draft={comment}
              onChange={setComment}
              onKeyDown={(pressed) => isSendKey(pressed.nativeEvent, enterSends()) && submit(pressed)}
            />
            <ErrorText>{error}</ErrorText>
            <button type="submit" className="btn btn-accent w-full" disabled={busy || (isNested && !shared)}>
              {t('forward')}
            </button>
          </>
        ) : (
          <DestinationPicker sends allows={allows} onPick={setTarget} />
        )}
      </form>
    </Dialog>
  );
}
