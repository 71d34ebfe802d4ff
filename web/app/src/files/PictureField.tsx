// Changes or removes the user's picture, or that of a room.

import type { RoomId } from '@hubbub/sdk';
import { useRef, type ReactNode } from 'react';
import { Tile } from '../components/Avatar';
import { ErrorText } from '../components/Form';
import { useApp } from '../model/state';
import { useBusy } from '../rooms/useBusy';
import { t } from '../words/features/files';
import { IMAGE_TYPES, uploadError } from './format';
import { useFileService, usePictureLink } from './service';

export function PictureField({ name, room }: { name: string; room?: RoomId }): ReactNode {
  const { api, pictures } = useFileService();
  const me = useApp((state) => state.me);
  const key = room ? `rooms/${room}` : `users/${me}`;
  const exists = usePictureLink(key) !== undefined;
  const input = useRef<HTMLInputElement>(null);
  const { busy, error, run } = useBusy();
  const save = (image: File | null): void =>
    void run(async () => {
      await api.setPicture(image, room).catch((failure: unknown) => Promise.reject(new Error(uploadError(failure))));
      pictures.load(key, 0);
    });
  return (
    <>
      <div className="flex flex-wrap items-center gap-3">
        <Tile id={room ?? me} name={name} size={64} user={!room} />
        <input
          ref={input}
          type="file"
          hidden
          accept={IMAGE_TYPES}
          onChange={({ target }) => {
            if (target.files?.[0]) save(target.files[0]);
            target.value = '';
          }}
        />
        <button type="button" className="btn btn-quiet" disabled={busy} onClick={() => input.current?.click()}>
          {busy ? t('uploading') : t('choosePicture')}
        </button>
        {exists && (
          <button type="button" className="btn btn-quiet" disabled={busy} onClick={() => save(null)}>
            {t('removePicture')}
          </button>
        )}
      </div>
      <ErrorText>{error}</ErrorText>
    </>
  );
}
