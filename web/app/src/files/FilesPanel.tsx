// The side panel with a room's files, newest first.

import { marksOf } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { Pending } from '../components/List';
import { useEngine } from '../model/use';
import { useLoad } from '../model/useLoad';
import { usePages } from '../model/usePages';
import type { View } from '../room/useRoom';
import { say } from '../words';
import { t } from '../words/features/files';
import { formatSize } from './format';
import { Gallery } from './Gallery';
import { listShared } from './listShared';
import { useFileService } from './service';
import { eventsAfter, isListed, sharedIn, sharedOn, type Shared } from './shared';

export function FilesPanel({ view, kind }: { view: View; kind: 'all' | 'media' }): ReactNode {
  const { client } = useEngine();
  const { api, files } = useFileService();
  const { state, log } = view.room;
  const fetchPage = async (cursor?: string): Promise<{ entries: Shared[]; cursor?: string }> => {
    const loaded = await listShared(client, api, state.room, cursor ? Number(cursor) : undefined);
    for (const { file } of loaded.files) files.put(file);
    return { entries: sharedOn(loaded), cursor: loaded.before?.toString() };
  };
  const pages = usePages(state.room, fetchPage, { shows: (page) => page.entries.map(({ seq }) => ({ room: state.room, seq })) });
  const { data: usage } = useLoad('usage', () => api.usage());
  const listed = pages.data?.flatMap((page) => page.entries) ?? [];
  const entries = [...sharedIn(log, eventsAfter(log, listed[0]?.seq)), ...listed].filter(
    ({ seq, attachment }) => !marksOf(log, seq).deleted && isListed(attachment, kind),
  );
  return (
    <div className="files-panel">
      <Gallery entries={entries} grid={kind === 'media'} />
      {pages.data && !pages.error ? entries.length === 0 && !pages.more && <p>{t(`empty.${kind}`)}</p> : <Pending source={pages} />}
      {pages.more && (
        <button type="button" className="btn btn-quiet w-full" onClick={pages.more}>
          {say('form.showMore')}
        </button>
      )}
      {usage && usage.quota_bytes > 0 && <p>{t('usage', { used: formatSize(usage.used_bytes), quota: formatSize(usage.quota_bytes) })}</p>}
    </div>
  );
}
