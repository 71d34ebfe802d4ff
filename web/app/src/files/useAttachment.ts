// Like `useFile`, for an attachment that may be encrypted.

import type { Attachment, FileInfo } from '@hubbub/sdk';
import { useEffect, useEffectEvent, useState } from 'react';
import { toast } from '../model/state';
import { sentence } from '../words/errors';
import { t } from '../words/features/files';
import { hasSecret } from './encrypted';
import { useFileService, useOnline } from './service';
import { useFile } from './useFile';

/** The browser reads a saved file's URL after the click has returned. */
const SAVE_MS = 60_000;

/** An encrypted file is downloaded only if it has at most `bytesMax`. Until it is decrypted, `url` is empty. */
export function useAttachment(attachment: Attachment, bytesMax: number): FileInfo | null | undefined {
  const { decrypted } = useFileService();
  const stored = useFile(attachment.id);
  const online = useOnline();
  const [loaded, setLoaded] = useState<{ id: string; url: string | null }>();
  const id = hasSecret(attachment) && stored && stored.attachment.size <= bytesMax ? attachment.id : null;
  const url = loaded?.id === id ? loaded.url : '';
  const needed = !url;
  const load = useEffectEvent(() => (stored && hasSecret(attachment) ? decrypted.get(attachment, stored) : undefined));
  useEffect(() => {
    if (!id || !needed) return undefined;
    let current = true;
    load()?.then(
      (content) => current && setLoaded({ id, url: URL.createObjectURL(content) }),
      () => current && setLoaded({ id, url: null }),
    );
    return () => {
      current = false;
    };
  }, [id, needed, online]);
  useEffect(() => () => URL.revokeObjectURL(loaded?.url ?? ''), [loaded]);
  if (!stored || !hasSecret(attachment)) return stored;
  return url === null ? null : { ...stored, attachment, url, preview_url: (attachment.width && url) || undefined };
}

/** Saves an encrypted file under its real name. `save` is absent for other files, which have a link. */
export function useSave(attachment: Attachment): { save?: () => void; saving: boolean } {
  const { decrypted } = useFileService();
  const stored = useFile(attachment.id);
  const [saving, setSaving] = useState(false);
  if (!stored || !hasSecret(attachment)) return { saving };
  const save = async (): Promise<void> => {
    setSaving(true);
    try {
      const href = URL.createObjectURL(await decrypted.get(attachment, stored));
      Object.assign(document.createElement('a'), { href, download: attachment.name }).click();
      setTimeout(() => URL.revokeObjectURL(href), SAVE_MS);
    } catch (error) {
      toast(sentence(error, { bad_request: t('damaged'), not_found: t('gone') }));
    }
    setSaving(false);
  };
  return { save: () => void (saving || save()), saving };
}
