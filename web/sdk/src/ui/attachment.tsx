// An attached file.

import { useCallback, useSyncExternalStore, type ReactElement } from 'react';
import type { Message } from '../types';
import { formatBytes } from './bytes';
import { Icon } from './icon-button';
import { useRoomView } from './room';
import { useSettings } from './root';

/** The props of the `Attachment` part. */
export interface AttachmentProps {
  /** One of the message's `attachments`. */
  file: NonNullable<Message['attachments']>[number];
}

const IMAGE_PX_MAX = 280;

/** Shows an image's preview, or a link to any other file. A viewer gets only the name and size. */
export function Attachment({ file: { id, name, size, content_type, width, height } }: AttachmentProps): ReactElement {
  const { member } = useRoomView();
  const { labels, locale } = useSettings();
  const files = member?.files;
  const subscribe = useCallback((listener: () => void) => files?.subscribe(id, listener) ?? (() => {}), [files, id]);
  const getInfo = () => files?.get(id);
  const info = useSyncExternalStore(subscribe, getInfo, getInfo);
  const link = info && member ? { href: member.url(info.url), target: '_blank', rel: 'noopener noreferrer' } : {};

  // The box has its final size before the links arrive, so that the list does not jump.
  if (member && width && height && content_type.startsWith('image/') && (info === undefined || info?.preview_url)) {
    const scale = Math.min(1, IMAGE_PX_MAX / Math.max(width, height));
    return (
      <a className="hubbub-image" style={{ width: `${width * scale}px`, aspectRatio: `${width} / ${height}` }} {...link}>
        {info?.preview_url && <img src={member.url(info.preview_url)} alt={name} loading="lazy" />}
      </a>
    );
  }
  return (
    <a className="hubbub-file" {...link}>
      <Icon name="file" />
      <bdi>{name}</bdi>
      <small>{info === null ? labels.fileGone : formatBytes(size, locale)}</small>
    </a>
  );
}
