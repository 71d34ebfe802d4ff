// The files of a message that is being written.

import { useEffect, useRef, useState } from 'react';
import type { Attachment, FileId } from '../types';
import type { NewUpload } from '../upload-queue';
import type { ComposerProps } from './composer';

/** The server's limit for one message. */
export const FILES_MAX = 10;

export interface Upload {
  key: number;
  file: File;
  id?: FileId;
  /** From 0 to 1. */
  progress: number;
  attachment?: Attachment;
  error?: Error;
}

interface Uploads {
  list: readonly Upload[];
  add: (files: readonly File[]) => void;
  remove: (key: number) => void;
  /** Stops the uploads, and returns them so that the outbox can continue them. */
  handOver: () => NewUpload[];
}

export function useUploads(upload: ComposerProps['onUpload']): Uploads {
  const [list, setList] = useState<readonly Upload[]>([]);
  const [controllers] = useState(() => new Map<number, AbortController>());
  const nextKey = useRef(0);
  useEffect(() => () => controllers.forEach((controller) => controller.abort()), [controllers]);

  const start = (file: File): void => {
    if (!upload) return;
    const key = nextKey.current++;
    const controller = new AbortController();
    const update = (change: Partial<Upload>): void =>
      setList((all) => all.map((each) => (each.key === key ? { ...each, ...change } : each)));
    controllers.set(key, controller);
    setList((all) => [...all, { key, file, progress: 0 }]);
    upload(file, { signal: controller.signal, onProgress: (bytes, id) => update({ id, progress: bytes / (file.size || 1) }) }).then(
      (attachment) => update({ attachment }),
      (error: Error) => update({ error }),
    );
  };
  const remove = (key: number): void => {
    controllers.get(key)?.abort();
    controllers.delete(key);
    setList((all) => all.filter((each) => each.key !== key));
  };
  const handOver = (): NewUpload[] => {
    controllers.forEach((controller) => controller.abort());
    return list.map(({ file, id }) => ({ file, id }));
  };
  return { list, add: (files) => files.forEach(start), remove, handOver };
}
