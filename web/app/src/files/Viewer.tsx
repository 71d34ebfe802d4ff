// The full-screen viewer for images, video and audio. It is mounted outside the message list, whose rows come and go.

import type { FileInfo } from '@hubbub/sdk';
import { useEffect, useRef, useState, type KeyboardEvent, type ReactNode } from 'react';
import { useSearchParams } from 'wouter';
import { Icon } from '../components/Icon';
import { closeLayer } from '../model/layers';
import { useEngine } from '../model/use';
import { toast } from '../model/state';
import { say } from '../words';
import { t } from '../words/features/files';
import { DownloadLink } from './FileCard';
import { formatSize } from './format';
import { Sender } from './Gallery';
import { useFileService } from './service';
import { isTall, isVideo, isViewable, type Shared } from './shared';
import { useAttachment } from './useAttachment';
import { useFile, useStableSource } from './useFile';
import { loadEarlier, setItems, show, useViewer } from './viewerItems';

const closeViewer = (): void => closeLayer('viewer');
const showModal = (dialog: HTMLDialogElement | null): void => dialog?.showModal();

export function Viewer(): ReactNode {
  const { client } = useEngine();
  const { api } = useFileService();
  const { items, earlier } = useViewer();
  const id = useSearchParams()[0].get('file') ?? '';
  const index = items.findIndex(({ attachment }) => attachment.id === id);
  const cursor = index === 0 || index === 1 ? earlier : undefined;
  useEffect(() => {
    if (cursor) loadEarlier(client, api, cursor).catch(() => undefined);
  }, [client, api, cursor]);
  useEffect(() => () => setItems([]), []);
  if (!items[index]) return /^[\w-]+$/.test(id) && <LinkedFile id={id} />;
  return <ViewerDialog item={items[index]} previous={items[index - 1]} next={items[index + 1]} />;
}

/** After a reload or a link, only the ID is known. That is not enough to show an encrypted file. */
function LinkedFile({ id }: { id: string }): ReactNode {
  const info = useFile(id);
  useEffect(() => {
    if (info === null) toast(t('gone'));
    if (info && isViewable(info.attachment)) setItems([{ seq: 0, user: info.owner, at: info.created_at, attachment: info.attachment }]);
    else if (info !== undefined) closeViewer();
  }, [info]);
  return null;
}

/** It stays in place at either end, so that the focus does not leave the dialog. */
function Step({ name, to }: { name: 'previous' | 'next'; to: Shared | undefined }): ReactNode {
  return (
    <button
      type="button"
      className={`icon-btn viewer-${name}`}
      aria-label={t(name)}
      aria-disabled={!to}
      onClick={() => to && show(to.attachment)}
    >
      <Icon name="back" />
    </button>
  );
}

function ViewerDialog({ item: { attachment, user, at }, previous, next }: { item: Shared; previous?: Shared; next?: Shared }): ReactNode {
  const info = useAttachment(attachment, Infinity);
  const { name, size, content_type } = info?.attachment ?? attachment;
  const Content = content_type.startsWith('image/') ? FullImage : Player;
  const onKeyDown = ({ key, target, currentTarget }: KeyboardEvent<HTMLElement>): void => {
    if (target instanceof HTMLMediaElement || (key !== 'ArrowLeft' && key !== 'ArrowRight')) return;
    const to = (key === 'ArrowRight') === (document.dir === 'rtl') ? previous : next;
    if (!to) return;
    // The focused control may belong to the file that is replaced.
    currentTarget.focus();
    show(to.attachment);
  };
  return (
    <dialog tabIndex={-1} ref={showModal} className="viewer" aria-label={name} onClose={closeViewer} onKeyDown={onKeyDown}>
      <form method="dialog">
        <span className="file-text">
          <bdi>{name}</bdi>
          <small>
            <Sender user={user} at={at} /> · {formatSize(size)}
          </small>
        </span>
        {info && <DownloadLink info={info} />}
        <button type="submit" className="icon-btn" aria-label={say('close')}>
          <Icon name="close" />
        </button>
      </form>
      {(previous ?? next) && (
        <>
          <Step name="previous" to={previous} />
          <Step name="next" to={next} />
        </>
      )}
      <div
        className="viewer-stage"
        onClick={({ target, currentTarget }) => target === currentTarget && currentTarget.closest('dialog')?.close()}
      >
        {info?.url ? <Content key={attachment.id} info={info} /> : <p role="status">{info === null ? t('gone') : say('loading')}</p>}
      </div>
    </dialog>
  );
}

function FullImage({ info }: { info: FileInfo }): ReactNode {
  const { src, onError } = useStableSource(info.animated ? info.url : (info.web_url ?? info.url));
  const [zoomed, setZoomed] = useState(false);
  return (
    <button type="button" aria-label={t('zoom')} aria-pressed={zoomed} onClick={() => setZoomed(!zoomed)}>
      <img alt="" src={src} data-tall={isTall(info.attachment) || undefined} onError={onError} />
    </button>
  );
}

const isBlank = (media: HTMLMediaElement): boolean => media instanceof HTMLVideoElement && media.videoWidth === 0;

function Player({ info }: { info: FileInfo }): ReactNode {
  const [first, converted] = [useStableSource(info.web_url ?? info.url), useStableSource(info.web_url)];
  // A browser that lacks only the video codec plays the sound and reports no error.
  const [lacksPicture, setLacksPicture] = useState(false);
  const { src, failed, onError } = lacksPicture && converted.src ? converted : first;
  // Playback continues from here after an expired link is replaced.
  const position = useRef(0);
  const Media = isVideo(info.attachment) ? 'video' : 'audio';
  if (failed) return <p role="alert">{t('cannotPlay')}</p>;
  return (
    <Media
      key={src}
      src={src}
      controls
      autoPlay
      playsInline
      onError={onError}
      onLoadedMetadata={({ currentTarget }) => {
        if (isBlank(currentTarget)) setLacksPicture(true);
        if (position.current) currentTarget.currentTime = position.current;
      }}
      onTimeUpdate={({ currentTarget }) => {
        if (!isBlank(currentTarget)) position.current = currentTarget.currentTime;
      }}
    />
  );
}
