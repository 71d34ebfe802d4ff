// Every way to add a file to a composer: the file dialog, paste, drop, a voice note and a sticker.

import type { Attachment, OutgoingMessage, RoomId } from '@hubbub/sdk';
import { useEffect, useRef, useState, type ReactNode, type RefObject } from 'react';
import { DialogBoundary } from '../components/boundaries';
import { Icon } from '../components/Icon';
import { Popover } from '../components/Popover';
import { toastError } from '../rooms/useBusy';
import { say } from '../words';
import { t } from '../words/features/unsent';
import { MediaIcon } from './MediaIcon';
import { useFileService } from './service';
import { media } from './slots';
import { stageFiles } from './staging';
import type { Sticker } from './stickers';
import { useDrop } from './useDrop';

const Recorder = media.lazy((module) => module.Recorder);
const StickerPicker = media.lazy((module) => module.StickerPicker);

interface AttachMenuProps {
  composer: string;
  room: RoomId;
  field: RefObject<HTMLTextAreaElement | null>;
  /** The quoted message and the thread, for voice notes and stickers, which are sent at once. */
  context: Partial<OutgoingMessage>;
  /** Whether the composer may be completing an emoji name. */
  needsEmoji: boolean;
  onSent: () => void;
}

export function AttachMenu({ composer, room, field, context, needsEmoji, onSent }: AttachMenuProps): ReactNode {
  const { outbox, emoji } = useFileService();
  const input = useRef<HTMLInputElement>(null);
  const [open, setOpen] = useState<{ view: 'menu' | 'stickers' | 'recorder'; anchor: DOMRect } | null>(null);
  const close = (): void => setOpen((now) => (now === open ? null : now));
  const stage = (files: File[], details?: Partial<Attachment>): void => {
    const uploads = files.map((file) => ({ file, details }));
    stageFiles(outbox.queue, room, composer, uploads);
    field.current?.focus();
  };
  const send = (file: File, details: Partial<Attachment>): void => {
    outbox.send(room, { ...context, text: '' }, [{ file, details }]).catch(toastError);
    onSent();
  };
  const sendSticker = (sticker: Sticker): void => {
    close();
    media
      .load()
      .then(({ stickerFile }) => stickerFile(sticker))
      .then((file) => send(file, { sticker: true }), toastError);
  };
  useDrop(input, stage);
  useEffect(() => {
    if (needsEmoji) emoji.load();
  }, [emoji, needsEmoji]);
  return (
    <>
      <input
        ref={input}
        type="file"
        hidden
        multiple
        onChange={({ target }) => {
          stage([...(target.files ?? [])]);
          target.value = '';
        }}
      />
      <button
        type="button"
        className="icon-btn"
        aria-label={t('upload.attach')}
        aria-haspopup="dialog"
        onClick={(event) => setOpen({ view: 'menu', anchor: event.currentTarget.getBoundingClientRect() })}
      >
        <Icon name="plus" />
      </button>
      {open?.view === 'menu' && (
        <Popover anchor={open.anchor} label={t('upload.attach')} onClose={close}>
          <button
            type="button"
            className="menu-item"
            onClick={() => {
              input.current?.click();
              close();
            }}
          >
            <Icon name="file" />
            {t('upload.chooseFiles')}
          </button>
          <button type="button" className="menu-item" onClick={() => setOpen({ ...open, view: 'recorder' })}>
            <MediaIcon name="microphone" />
            {say('upload.voiceNote')}
          </button>
          <button type="button" className="menu-item" onClick={() => setOpen({ ...open, view: 'stickers' })}>
            <MediaIcon name="sticker" />
            {t('upload.sticker')}
          </button>
        </Popover>
      )}
      {open?.view === 'stickers' && (
        <Popover anchor={open.anchor} label={t('upload.sticker')} onClose={close}>
          <StickerPicker onPick={sendSticker} />
        </Popover>
      )}
      {open?.view === 'recorder' && (
        <DialogBoundary onClose={close}>
          <Recorder onClose={close} onRecorded={({ file, details }, now) => (now ? send(file, details) : stage([file], details))} />
        </DialogBoundary>
      )}
    </>
  );
}
