// The files of a message. Each takes its final size before anything loads, so the list does not jump.

import type { Attachment } from '@hubbub/sdk';
import type { CSSProperties, ReactNode } from 'react';
import type { MessagePartProps } from '../room/extensions';
import { t } from '../words/features/files';
import { hasSecret } from './encrypted';
import { FileCard } from './FileCard';
import { MediaIcon } from './MediaIcon';
import { useAttachment } from './useAttachment';
import { useStableSource } from './useFile';
import { isVideo, isViewable, openViewer } from './Viewer';
import { VoiceNote } from './VoiceNote';

/** Larger animations play in the viewer only. */
const INLINE_ANIMATION_BYTES = 5_000_000;
/** Encrypted images have no previews. Larger ones are downloaded when they are opened. */
const INLINE_DECRYPTED_BYTES = 25_000_000;

export function Attachments({ message: { attachments = [] } }: MessagePartProps): ReactNode {
  const viewable = attachments.filter(isViewable);
  return (
    <div className="attachments">
      {attachments.map((attachment, index) => (
        <Item
          key={`${index}/${attachment.id}`}
          attachment={attachment}
          small={viewable.length > 1}
          onOpen={() => openViewer(viewable, attachment)}
        />
      ))}
    </div>
  );
}

function Item({ attachment, small, onOpen }: { attachment: Attachment; small: boolean; onOpen: () => void }): ReactNode {
  const info = useAttachment(attachment, attachment.width || attachment.waveform?.length ? INLINE_DECRYPTED_BYTES : 0);
  const animates = info?.animated && info.attachment.size <= INLINE_ANIMATION_BYTES && !matchMedia('(prefers-reduced-motion)').matches;
  const { src, failed, onError } = useStableSource(animates ? info.url : info?.preview_url);
  const stored = info?.attachment ?? attachment;
  if (info !== null && attachment.waveform?.length) return <VoiceNote attachment={attachment} url={info?.url || undefined} />;
  if (info === null || !isViewable(stored)) return <FileCard attachment={attachment} />;
  const deferred = hasSecret(attachment) && !isVideo(attachment) && attachment.size > INLINE_DECRYPTED_BYTES;
  if (deferred || stored.content_type.startsWith('audio/')) return <FileCard attachment={attachment} onOpen={onOpen} />;
  const placeholder = /^[\w+/=]+$/.test(stored.placeholder ?? '') && !attachment.sticker;
  return (
    <button
      type="button"
      className="media-tile"
      data-sticker={attachment.sticker || undefined}
      data-video={isVideo(stored) || undefined}
      style={frameOf(stored, small || attachment.sticker ? 160 : 300)}
      aria-label={t('open', { name: stored.name })}
      onClick={onOpen}
    >
      {placeholder && <img className="placeholder" alt="" src={`data:image/png;base64,${stored.placeholder}`} />}
      {src && !failed && (
        <img alt="" src={src} draggable={false} onError={onError} onLoad={(event) => event.currentTarget.setAttribute('data-loaded', '')} />
      )}
      {isVideo(stored) && (
        <>
          <span className="round-button">
            <MediaIcon name="play" />
          </span>
          <bdi>{stored.name}</bdi>
        </>
      )}
    </button>
  );
}

/** A video's dimensions are unknown when it is posted, so all videos get the same frame. */
function frameOf(attachment: Attachment, heightMax: number): CSSProperties {
  const [width, height] = isVideo(attachment) ? [1280, 720] : [attachment.width || 1, attachment.height || 1];
  const scale = Math.min(1, 400 / width, heightMax / height);
  const [shownWidth, shownHeight] = [Math.max(48, Math.round(width * scale)), Math.max(48, Math.round(height * scale))];
  return { width: shownWidth, aspectRatio: `${shownWidth} / ${shownHeight}` };
}
