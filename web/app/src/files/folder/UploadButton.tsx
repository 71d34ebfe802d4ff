// Uploads the chosen files to a room's folder, with progress. The uploads continue if the panel closes.

import type { FileId, FileVersion, FolderApi } from '@hubbub/sdk';
import { useRef, useState, type ReactNode } from 'react';
import { toast } from '../../model/state';
import { say } from '../../words';
import { codeOf } from '../../words/errors';
import { t } from '../../words/features/folder';
import { uploadError } from '../format';
import { useFileService } from '../service';

interface Props {
  api: FolderApi;
  label: string;
  multiple?: boolean;
  /** The path to write, and its current file. */
  target: (file: File) => Pick<FileVersion, 'path' | 'file'>;
  onChange: () => void;
}

export function UploadButton({ api, label, multiple, target, onChange }: Props): ReactNode {
  const input = useRef<HTMLInputElement>(null);
  const files = useFileService().api;
  const [running, setRunning] = useState<{ file: File; bytes: number; controller: AbortController } | null>(null);

  const uploadOne = async (file: File, controller: AbortController): Promise<void> => {
    const { path, file: replaces } = target(file);
    let upload: FileId | undefined;
    const onProgress = (bytes: number, id?: FileId): void => {
      upload = id;
      setRunning({ file, bytes, controller });
    };
    onProgress(0);
    try {
      await api.put(path, file, { replaces, onProgress, signal: controller.signal });
    } catch (error) {
      if (!controller.signal.aborted) toast(`${file.name}: ${codeOf(error) === 'name_taken' ? t('conflict') : uploadError(error)}`);
      // If this fails too, the upload expires.
      if (upload) await files.cancel(upload).catch(() => {});
    }
  };
  const uploadAll = async (chosen: File[]): Promise<void> => {
    const controller = new AbortController();
    addEventListener('beforeunload', (event) => event.preventDefault(), { signal: controller.signal });
    for (const file of chosen) if (!controller.signal.aborted) await uploadOne(file, controller);
    controller.abort();
    setRunning(null);
    onChange();
  };

  if (running)
    return (
      <div className="file-card basis-full">
        <span className="file-text me-2">
          <bdi>{running.file.name}</bdi>
          <progress aria-label={running.file.name} value={running.bytes} max={running.file.size} />
        </span>
        <button type="button" className="btn btn-quiet" onClick={() => running.controller.abort()}>
          {say('form.cancel')}
        </button>
      </div>
    );
  return (
    <>
      <button type="button" className="btn btn-accent" onClick={() => input.current?.click()}>
        {label}
      </button>
      <input ref={input} type="file" hidden multiple={multiple} onChange={(event) => void uploadAll([...(event.target.files ?? [])])} />
    </>
  );
}
