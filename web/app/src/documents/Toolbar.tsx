// A document's title and actions.

import { DocumentsApi, type DocumentInfo } from '@hubbub/sdk';
import type { SharedDocument } from '@hubbub/sdk/documents';
import { useState, type ReactNode } from 'react';
import { Link, useLocation } from 'wouter';
import { useConfirm } from '../components/Confirm';
import { Icon, type IconName } from '../components/Icon';
import { Popover } from '../components/Popover';
import { useApi } from '../model/api';
import { appUrl } from '../model/base';
import { copyText } from '../model/clipboard';
import { canManage } from '../model/permissions';
import { toast, useApp } from '../model/state';
import { toastError } from '../rooms/useBusy';
import { sentence } from '../words/errors';
import { t } from '../words/features/documents';
import type { OpenDocument } from './useDocument';
import { useDocuments } from './useDocuments';
import { Versions } from './Versions';

/** Uses the local text, so it works offline and includes unsaved changes. */
export function download(shared: SharedDocument, title: string = ''): void {
  const href = URL.createObjectURL(new Blob([shared.text.toJSON()], { type: 'text/markdown' }));
  Object.assign(document.createElement('a'), { href, download: `${title || t('untitled')}.md` }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

export function Toolbar({ opened, readOnly }: { opened: OpenDocument; readOnly: boolean }): ReactNode {
  const { room, id } = opened.shared;
  const info = useDocuments(room).data?.documents.find((each) => each.id === id);
  return (
    <header className="flex h-14 shrink-0 items-center gap-1 border-b border-line px-2">
      <Link href={`/r/${room}`} className="icon-btn" aria-label={t('back')} title={t('back')}>
        <Icon name="back" />
      </Link>
      <h1 className="sr-only">{info?.title || t('untitled')}</h1>
      {info && <Title info={info} readOnly={readOnly} />}
      <Actions opened={opened} info={info} />
    </header>
  );
}

function Title({ info, readOnly }: { info: DocumentInfo; readOnly: boolean }): ReactNode {
  const api = useApi(DocumentsApi);
  /** `replaces` is set once the title is sent. The draft is then shown until the list is refetched. */
  const [draft, setDraft] = useState<{ title: string; replaces?: DocumentInfo } | null>(null);
  const save = (): void => {
    if (!draft || draft.replaces) return;
    const sent = (): void => setDraft((current) => (current === draft ? { ...draft, replaces: info } : current));
    const failed = (error: unknown): void => {
      setDraft((current) => (current === draft ? null : current));
      toast(`${t('notRenamed')} ${sentence(error)}`);
    };
    api.update(info.room, info.id, { title: draft.title }).then(sent, failed);
  };
  return (
    <input
      dir="auto"
      className="document-title"
      aria-label={t('title')}
      placeholder={t('untitled')}
      maxLength={200}
      readOnly={readOnly}
      value={draft && (draft.replaces ?? info) === info ? draft.title : info.title}
      onChange={(event) => setDraft({ title: event.target.value })}
      onBlur={save}
      onKeyDown={(event) => {
        if (event.key === 'Enter' && !event.nativeEvent.isComposing) event.currentTarget.blur();
      }}
    />
  );
}

function Actions({ opened: { shared, close }, info }: { opened: OpenDocument; info: DocumentInfo | undefined }): ReactNode {
  const api = useApi(DocumentsApi);
  const [location, go] = useLocation();
  const [menu, setMenu] = useState<DOMRect | null>(null);
  const [showsVersions, setShowsVersions] = useState(false);
  const [confirmation, confirm] = useConfirm();
  const mayDelete = useApp(({ me, rooms }) => info && (info.created_by === me || canManage(rooms[info.room]?.state)));
  const remove = async (): Promise<void> => {
    await api.delete(shared.room, shared.id);
    await close(true);
    go(`/r/${shared.room}`);
  };
  const item = (icon: IconName, label: string, act: () => unknown): ReactNode => (
    <button
      type="button"
      className="menu-item"
      onClick={() => {
        setMenu(null);
        act();
      }}
    >
      <Icon name={icon} />
      {label}
    </button>
  );
  return (
    <>
      <button
        type="button"
        className="icon-btn ms-auto"
        aria-label={t('actions')}
        aria-haspopup="dialog"
        onClick={(event) => setMenu(event.currentTarget.getBoundingClientRect())}
      >
        <Icon name="more" />
      </button>
      {menu && (
        <Popover anchor={menu} label={t('actions')} onClose={() => setMenu(null)}>
          {item('clock', t('versions'), () => setShowsVersions(true))}
          {item('link', t('copyLink'), () => copyText(appUrl(location)).catch(toastError))}
          {shared.loaded && item('down', t('download'), () => download(shared, info?.title))}
          {mayDelete &&
            item('trash', t('delete'), () =>
              confirm({ title: t('delete'), text: t('deleteHint'), action: t('delete'), danger: true, onConfirm: remove }),
            )}
        </Popover>
      )}
      {showsVersions && <Versions shared={shared} onClose={() => setShowsVersions(false)} />}
      {confirmation}
    </>
  );
}
