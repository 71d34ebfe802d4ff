// The page of one shared document. It is the entry point of the chunk with Yjs and CodeMirror.

import type { SharedDocument } from '@hubbub/sdk/documents';
import { useState, type ReactNode } from 'react';
import { Avatar } from '../components/Avatar';
import { useConfirm } from '../components/Confirm';
import { BackLink, EmptyState } from '../components/EmptyState';
import { ErrorText } from '../components/Form';
import { ProfileTrigger } from '../components/ProfileTrigger';
import { useApp } from '../model/state';
import { usePerson } from '../model/use';
import { numberOf, say } from '../words';
import { codeOf, sentence } from '../words/errors';
import { t } from '../words/features/documents';
import { Editor } from './Editor';
import { Preview } from './Preview';
import { download, Toolbar } from './Toolbar';
import { useDocument, useShared, type OpenDocument } from './useDocument';
import './documents.css';

const AVATARS_MAX = 3;

export default function DocumentPage({ room, id }: { room: string; id: string }): ReactNode {
  const opened = useDocument(room, id);
  return opened && <Page opened={opened} />;
}

function Page({ opened }: { opened: OpenDocument }): ReactNode {
  const { shared } = opened;
  const [mode, setMode] = useState<'write' | 'preview'>('write');
  const status = useShared(shared, 'status', () => shared.status);
  const loaded = useShared(shared, 'status', () => shared.loaded);
  const hasUnsaved = useShared(shared, 'status', () => shared.hasUnsaved);
  const error = useShared(shared, 'status', () => shared.error);
  const readOnly = !useShared(shared, 'status', () => shared.canEdit) || codeOf(error) === 'not_found';
  const label = status === 'saved' && readOnly ? 'readOnly' : status === 'offline' && hasUnsaved ? 'offlineUnsaved' : status;
  const isRemoved = useApp(({ greeted, rooms }) => greeted && !rooms[shared.room]);
  if (isRemoved)
    return (
      <>
        {error && hasUnsaved && <Failure opened={opened} error={error} />}
        <EmptyState icon="lock" title={say('access.title')} text={t('gone')}>
          <BackLink />
        </EmptyState>
      </>
    );
  return (
    <>
      <Toolbar opened={opened} readOnly={readOnly} />
      <div className="flex shrink-0 items-center gap-2 border-b border-line px-3">
        {(['write', 'preview'] as const).map((each) => (
          <button key={each} type="button" className="tab" aria-current={each === mode ? 'page' : undefined} onClick={() => setMode(each)}>
            {t(each)}
          </button>
        ))}
        <span data-status={status} className="ms-auto text-xs text-ink-2">
          {(!error || hasUnsaved) && t(label)}
        </span>
        <Present shared={shared} />
      </div>
      {error && <Failure opened={opened} error={error} />}
      {loaded && <Editor shared={shared} readOnly={readOnly} hidden={mode !== 'write'} />}
      {loaded && mode === 'preview' && <Preview shared={shared} />}
    </>
  );
}

function Present({ shared }: { shared: SharedDocument }): ReactNode {
  const users = useShared(shared, 'editors', () => shared.users.join())
    .split(',')
    .filter(Boolean);
  return (
    <span className="flex shrink-0 items-center gap-1 text-xs text-ink-2">
      {users.map((user, index) => (
        <User key={user} id={user} shown={index < AVATARS_MAX} />
      ))}
      {users.length > AVATARS_MAX && `+${numberOf(users.length - AVATARS_MAX)}`}
    </span>
  );
}

/** Also fetches the name for the user's cursor. */
function User({ id, shown }: { id: string; shown: boolean }): ReactNode {
  const name = usePerson(id);
  return (
    shown && (
      <span role="img" className="flex" aria-label={name} title={name}>
        <ProfileTrigger user={id} picture>
          <Avatar id={id} size={24} />
        </ProfileTrigger>
      </span>
    )
  );
}

function Failure({ opened: { shared, close }, error }: { opened: OpenDocument; error: Error }): ReactNode {
  const [confirmation, confirm] = useConfirm();
  const encrypted = useApp(({ rooms }) => rooms[shared.room]?.state.encrypted_since);
  const onConfirm = (): Promise<void> => close(true).then(() => location.reload());
  return (
    <div className="space-y-2 border-b border-line p-4">
      <ErrorText>{encrypted ? t('encrypted') : sentence(error, { not_found: t('gone'), too_long: t('full') })}</ErrorText>
      {shared.hasUnsaved && (
        <div className="flex flex-wrap gap-2">
          <button type="button" className="btn btn-quiet" onClick={() => shared.retry()}>
            {say('again')}
          </button>
          <button type="button" className="btn btn-quiet" onClick={() => download(shared)}>
            {t('download')}
          </button>
          <button
            type="button"
            className="btn btn-quiet"
            onClick={() => confirm({ title: t('discard'), text: t('discardHint'), action: t('discard'), danger: true, onConfirm })}
          >
            {t('discard')}
          </button>
        </div>
      )}
      {confirmation}
    </div>
  );
}
