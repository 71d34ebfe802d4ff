// Manages a workspace's custom emoji and sticker packs.

import type { CustomEmoji, RoomId } from '@hubbub/sdk';
import type { FormEvent, ReactNode } from 'react';
import { useConfirm } from '../components/Confirm';
import { FileField } from '../components/FileField';
import { ErrorText, Field, submitted } from '../components/Form';
import { Icon } from '../components/Icon';
import { List, Row } from '../components/List';
import { useLoad } from '../model/useLoad';
import { useBusy } from '../rooms/useBusy';
import { say } from '../words';
import { t } from '../words/features/files';
import { IMAGE_TYPES, uploadError } from './format';
import { useFileService } from './service';

const nameOf = (file: File): string =>
  file.name
    .replace(/\.\w+$/, '')
    .replace(/[^\w+-]+/g, '_')
    .slice(0, 48);

export function EmojiSettings({ workspace }: { workspace: RoomId }): ReactNode {
  const { api } = useFileService();
  const list = useLoad(workspace, () => api.emoji(workspace));
  const { busy, error, run } = useBusy();
  const [dialog, confirm] = useConfirm();
  const add = (event: FormEvent<HTMLFormElement>): void => {
    const [form, value] = [event.currentTarget, submitted(event)];
    const images = new FormData(form).getAll('images').filter((image) => image instanceof File);
    void run(async () => {
      const failures: string[] = [];
      for (const image of images) {
        const name = (images.length === 1 && value('name').trim()) || nameOf(image);
        await api
          .addEmoji(workspace, name, image, value('pack'))
          .then(list.reload, (failure: unknown) => failures.push(`${name}: ${uploadError(failure)}`));
      }
      if (failures.length > 0) throw new Error(failures.join(' '));
      form.reset();
    });
  };
  const remove = ({ name, file, pack }: CustomEmoji): void =>
    confirm({
      title: say('upload.remove', { name }),
      text: pack ? t('removeStickerText') : t('removeEmojiText'),
      action: say('delete'),
      danger: true,
      onConfirm: () => api.removeEmoji(workspace, file).then(list.reload),
    });
  return (
    <>
      <form className="space-y-4" onSubmit={add}>
        <FileField name="images" label={t('images')} accept={IMAGE_TYPES} multiple required />
        <Field name="name" label={say('name')} hint={t('emojiNameHint')} autoComplete="off" autoCapitalize="none" />
        <Field name="pack" label={t('pack')} hint={t('packHint')} autoComplete="off" />
        <ErrorText>{error}</ErrorText>
        <button type="submit" className="btn btn-accent" disabled={busy}>
          {busy ? t('uploading') : t('upload')}
        </button>
      </form>
      <List source={list} items={list.data ?? []} empty={t('noEmoji')}>
        {(emoji) => (
          <Row
            key={emoji.file}
            icon={<img className="picture size-10" loading="lazy" alt="" src={api.url(emoji.url)} />}
            title={emoji.pack ? emoji.name : `:${emoji.name}:`}
            detail={emoji.pack}
          >
            <button
              type="button"
              className="icon-btn"
              aria-label={say('upload.remove', { name: emoji.name })}
              onClick={() => remove(emoji)}
            >
              <Icon name="trash" />
            </button>
          </Row>
        )}
      </List>
      {dialog}
    </>
  );
}
