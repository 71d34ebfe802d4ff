// Shows the command that syncs a room's folder, and creates a token to sign it in.

import type { FolderApi, RoomId } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { Dialog } from '../../components/Dialog';
import { Icon } from '../../components/Icon';
import { ReauthenticateForm } from '../../identity/ReauthenticateForm';
import { serverUrl } from '../../model/base';
import { copyText } from '../../model/clipboard';
import { toastError } from '../../rooms/useBusy';
import { t } from '../../words/features/folder';

export function SyncDialog({ api, room, onClose }: { api: FolderApi; room: RoomId; onClose: () => void }): ReactNode {
  const [token, setToken] = useState<string>();
  return (
    <Dialog title={t('syncTitle')} onClose={onClose} top>
      <div className="space-y-4 text-sm">
        <p className="text-ink-2">{t('syncText')}</p>
        <Copyable label={t('copyCommand')} text={`hubbub files sync ${serverUrl(`/r/${room}`)} room-files --watch`} />
        <details className="space-y-3">
          <summary className="cursor-pointer py-3 font-medium">{t('tokenTitle')}</summary>
          <p className="text-ink-2">{t('tokenText')}</p>
          {token ? (
            <Copyable label={t('copyToken')} text={token} />
          ) : (
            <ReauthenticateForm action={t('createToken')} onConfirm={(proof) => api.createDeviceToken(proof).then(setToken)} />
          )}
        </details>
      </div>
    </Dialog>
  );
}

function Copyable({ label, text }: { label: string; text: string }): ReactNode {
  const [copied, setCopied] = useState(false);
  return (
    <div className="flex items-center gap-2 rounded-xl border border-line bg-panel p-3">
      <code dir="ltr" className="min-w-0 flex-1 font-mono wrap-anywhere">
        {text}
      </code>
      <button
        type="button"
        className="icon-btn"
        aria-label={label}
        title={label}
        onClick={() => void copyText(text).then(() => setCopied(true), toastError)}
      >
        <Icon name={copied ? 'check' : 'copy'} size={18} />
      </button>
    </div>
  );
}
