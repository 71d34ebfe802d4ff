// After the user mentions people who are not in the channel, says that they were not notified and offers to add them.

import { ASSISTANT_USER, mentioned, messageOf } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { Icon } from '../components/Icon';
import { personName } from '../model/names';
import { canAddMembers, withEffectiveRole } from '../model/permissions';
import { useApp } from '../model/state';
import { useEngine } from '../model/use';
import { useRoles } from '../model/useRoles';
import type { View } from '../room/useRoom';
import { useBusy } from '../rooms/useBusy';
import { listOf } from '../words';
import { t } from '../words/features/people';

/** `since` is the room's head when it was opened. */
export default function AddMentioned({ view: { room, span }, since }: { view: View; since: number }): ReactNode {
  const { state } = room;
  const { client } = useEngine();
  const me = useApp((app) => app.me);
  const people = useApp((app) => app.people);
  const canAdd = useApp(({ rooms }) => canAddMembers(withEffectiveRole(state, rooms[state.settings.workspace ?? '']?.state)));
  const [dismissed, setDismissed] = useState(since);
  const { busy, error, run } = useBusy();
  const sent = span?.events.findLast((event) => event.seq <= dismissed || (event.user === me && messageOf(event)));
  const named = sent && sent.seq > dismissed ? [...new Set(mentioned(messageOf(sent)!.text))].filter((id) => id !== ASSISTANT_USER) : [];
  const roleOf = useRoles(state.room, named);
  const absent = named.filter((id) => people[id] && roleOf(id) === null);
  if (!sent || absent.length === 0) return null;
  const add = async (): Promise<void> => {
    await Promise.all(absent.map((user) => client.now(state.room, { invite: { user } })));
    setDismissed(sent.seq);
  };
  return (
    <div role="status" className="mx-3 mt-1 flex shrink-0 items-center gap-1 rounded-lg bg-panel py-1 ps-3 pe-1 text-sm md:mx-5">
      <p className="min-w-0 flex-1 py-1 wrap-anywhere">
        {t('absent', { names: listOf(absent.map((id) => personName(people, id))) })} <span className="text-danger">{error}</span>
      </p>
      {canAdd && (
        <button
          type="button"
          className="btn btn-quiet min-h-8 max-w-1/3 px-2.5"
          disabled={busy}
          onClick={() => void run(add, { not_found: t('absent.outside') })}
        >
          {t('absent.add')}
        </button>
      )}
      <button type="button" className="icon-btn" aria-label={t('absent.dismiss')} onClick={() => setDismissed(sent.seq)}>
        <Icon name="close" size={18} />
      </button>
    </div>
  );
}
