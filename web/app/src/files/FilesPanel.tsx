// The side panel with a room's files, newest first.

import { marksOf } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { Pending } from '../components/List';
import { useEngine } from '../model/use';
import { useLoad } from '../model/useLoad';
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
  const [earlier, setEarlier] = useState<{ entries: Shared[]; before?: number }>({ entries: [] });
  const page = useLoad(`${state.room}/${earlier.before}`, async () => {
    const loaded = await listShared(client, api, state.room, earlier.before);
    for (const { file } of loaded.files) files.put(file);
    return loaded;
  });
  const { data: usage } = useLoad('usage', () => api.usage());
  const listed = [...earlier.entries, ...sharedOn(page.data)];
  const entries = [...sharedIn(log, eventsAfter(log, listed[0]?.seq)), ...listed].filter(
    ({ seq, attachment }) => !marksOf(log, seq).deleted && isListed(attachment, kind),
  );
  const before = page.data?.before;
  return (
    <div className="files-panel">
      <Gallery entries={entries} grid={kind === 'media'} />
      {page.data ? entries.length === 0 && !before && <p>{t(`empty.${kind}`)}</p> : <Pending source={page} />}
      {before && (
        <button type="button" className="btn btn-quiet w-full" onClick={() => setEarlier({ entries: listed, before })}>
          {say('form.showMore')}
        </button>
      )}
      {usage && usage.quota_bytes > 0 && <p>{t('usage', { used: formatSize(usage.used_bytes), quota: formatSize(usage.quota_bytes) })}</p>}
    </div>
  );
}
