// A composer's uploads, with progress, cancel and retry.

import { useCallback, useState, type ReactNode } from 'react';
import { Icon } from '../components/Icon';
import { say } from '../words';
import { formatSize, IMAGE_TYPES } from './format';
import { useFileService } from './service';
import { useFiles, type Upload } from './store';

/** `onRestore` gets back the text of a waiting message whose last file was cancelled. */
export function UploadTray({ composer, onRestore }: { composer: string; onRestore: (text: string) => void }): ReactNode {
  const { uploads: queue } = useFileService();
  const uploads = useFiles((state) => state.uploads).filter((upload) => upload.composer === composer);
  if (uploads.length === 0) return null;
  const cancel = (upload: Upload): void => {
    queue.cancel(upload);
    if (upload.message?.text && uploads.filter(({ message }) => message === upload.message).length === 1) onRestore(upload.message.text);
  };
  return (
    <ul className="upload-tray" aria-label={say('upload.uploads')}>
      {uploads.map((upload) => {
        const { key, file, error, attachment, message, storedBytes } = upload;
        return (
          <li key={key} className="file-card">
            <LocalThumbnail file={file} />
            <span className="file-text">
              <bdi title={file.name}>{file.name}</bdi>
              {error ? <small role="alert">{error}</small> : <small>{message ? say('upload.sendsWhenDone') : formatSize(file.size)}</small>}
              {!attachment && !error && <progress aria-label={file.name} max={file.size} value={storedBytes} />}
            </span>
            {error && (
              <button type="button" className="icon-btn" aria-label={say('again')} onClick={() => queue.retry(upload)}>
                <Icon name="retry" size={18} />
              </button>
            )}
            <button
              type="button"
              className="icon-btn"
              aria-label={say('upload.remove', { name: file.name })}
              onClick={() => cancel(upload)}
            >
              <Icon name="close" size={18} />
            </button>
          </li>
        );
      })}
    </ul>
  );
}

function LocalThumbnail({ file }: { file: File }): ReactNode {
  const [isImage, setIsImage] = useState(IMAGE_TYPES.split(',').includes(file.type));
  const show = useCallback(
    (image: HTMLImageElement) => {
      image.src = URL.createObjectURL(file);
      return (): void => URL.revokeObjectURL(image.src);
    },
    [file],
  );
  return (
    <span className="file-icon">
      {isImage ? <img ref={show} alt="" decoding="async" onError={() => setIsImage(false)} /> : <Icon name="file" />}
    </span>
  );
}
