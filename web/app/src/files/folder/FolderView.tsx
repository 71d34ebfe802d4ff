// Browses a room's folder, one directory at a time.

import type { FileVersion, RoomId } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { useConfirm } from '../../components/Confirm';
import { Notice } from '../../components/Form';
import { Icon } from '../../components/Icon';
import { List } from '../../components/List';
import { Toggle } from '../../components/Toggle';
import { useMay } from '../../model/moderation';
import { t } from '../../words/features/folder';
import { MediaIcon } from '../MediaIcon';
import { SyncDialog } from './SyncDialog';
import { UploadButton } from './UploadButton';
import { useFolder } from './useFolder';
import { VersionDetail, VersionsDialog } from './VersionsDialog';

interface Entry {
  name: string;
  /** Absent for a subfolder. */
  version?: FileVersion;
}

const collator = new Intl.Collator(undefined, { numeric: true });

/** The direct children of `directory`, subfolders first. All `versions` are below it. */
function entriesOf(versions: FileVersion[], directory: string): Entry[] {
  const entries = new Map<string, Entry>();
  for (const version of versions) {
    const [name = '', below] = version.path.slice(directory.length).split('/');
    entries.set(below ? `${name}/` : name, below ? { name } : { name, version });
  }
  return [...entries.values()].sort((a, b) => Number(!b.version) - Number(!a.version) || collator.compare(a.name, b.name));
}

export default function FolderView({ room, encrypted }: { room: RoomId; encrypted: boolean }): ReactNode {
  const { api, listing } = useFolder(room);
  const [directory, setDirectory] = useState('');
  const [showDeleted, setShowDeleted] = useState(false);
  const [openPath, setOpenPath] = useState<string>();
  const may = useMay(room);
  const [showSync, setShowSync] = useState(false);
  const [confirmation, confirm] = useConfirm();
  const below = (listing.data ?? []).filter(({ path }) => path.startsWith(directory));
  const deleted = below.filter(({ file }) => !file);
  const opened = below.find(({ path }) => path === openPath);
  if (openPath && !opened) setOpenPath(undefined);

  const target = (file: File): Pick<FileVersion, 'path' | 'file'> => {
    const path = directory + file.name.normalize();
    return below.find((version) => version.path === path) ?? { path };
  };
  const purgeDeleted = async (): Promise<void> => {
    const failures: unknown[] = [];
    for (const { path } of deleted) await api.purge(path).catch((error: unknown) => failures.push(error));
    listing.reload();
    if (failures.length > 0) throw failures[0];
  };

  return (
    <div className="files-panel space-y-3 px-2">
      {encrypted ? (
        <Notice>{t('encrypted')}</Notice>
      ) : (
        <div className="flex flex-wrap gap-2">
          {may('upload') && <UploadButton api={api} label={t('upload')} multiple target={target} onChange={listing.reload} />}
          <button type="button" className="btn btn-quiet" onClick={() => setShowSync(true)}>
            {t('sync')}
          </button>
        </div>
      )}
      {directory && (
        <div className="flex items-center gap-1 text-sm font-medium wrap-anywhere">
          <button type="button" className="icon-btn" aria-label={t('up')} onClick={() => setDirectory(directory.replace(/[^/]+\/$/, ''))}>
            <Icon name="back" />
          </button>
          <bdi>{directory.slice(0, -1)}</bdi>
        </div>
      )}
      <List source={listing} items={entriesOf(showDeleted ? below : below.filter(({ file }) => file), directory)} empty={t('empty')}>
        {({ name, version }) => (
          <EntryRow
            key={version ? name : `${name}/`}
            name={name}
            version={version}
            onOpen={() => (version ? setOpenPath(version.path) : setDirectory(`${directory}${name}/`))}
          />
        )}
      </List>
      {deleted.length > 0 && (
        <Toggle label={t('showDeleted')} hint={t('showDeletedHint')} checked={showDeleted} onChange={setShowDeleted} />
      )}
      {deleted.length > 0 && showDeleted && (
        <button
          type="button"
          className="btn btn-quiet w-full"
          onClick={() =>
            confirm({ title: t('purgeDeleted'), text: t('purgeText'), action: t('purge'), danger: true, onConfirm: purgeDeleted })
          }
        >
          {t('purgeDeleted')}
        </button>
      )}
      {opened && (
        <VersionsDialog
          api={api}
          room={room}
          latest={opened}
          canAdd={!encrypted && may('upload')}
          onChange={listing.reload}
          onClose={() => setOpenPath(undefined)}
        />
      )}
      {showSync && <SyncDialog api={api} room={room} onClose={() => setShowSync(false)} />}
      {confirmation}
    </div>
  );
}

function EntryRow({ name, version, onOpen }: Entry & { onOpen: () => void }): ReactNode {
  return (
    <li>
      <div className="file-card">
        <button type="button" className="file-link" onClick={onOpen}>
          <span className="file-icon">{version ? <Icon name={version.file ? 'file' : 'trash'} /> : <MediaIcon name="folder" />}</span>
          <span className="file-text">
            <bdi title={name}>{name}</bdi>
            {version && (
              <small>
                <VersionDetail version={version} />
              </small>
            )}
          </span>
        </button>
      </div>
    </li>
  );
}
