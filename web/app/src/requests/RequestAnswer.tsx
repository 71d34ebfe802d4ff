// Replaces the composer in a requested room: who added the user, with Accept, Decline, Block and Report.

import { ModerationApi, type RoomKind, type RoomRequest, type RoomState, type UserId } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { useLocation } from 'wouter';
import { useConfirm } from '../components/Confirm';
import { ErrorText } from '../components/Form';
import { useApi } from '../model/api';
import { useApp } from '../model/state';
import { useEngine, usePerson } from '../model/use';
import { selectWorkspace } from '../model/workspace';
import { useSetBlocked } from '../moderation/Blocked';
import { ReportUserDialog } from '../moderation/profileDialogs';
import { useBusy } from '../rooms/useBusy';
import { t as moderationText } from '../words/features/moderation';
import { t } from '../words/features/requests';

/** Includes the username, because a stranger can choose any display name. */
export function useOrigin(kind: RoomKind, from: UserId): string {
  const display = usePerson(from);
  const username = useApp(({ people }) => people[from]?.name);
  return t(`from.${kind}`, { name: username ? `${display} (@${username})` : display });
}

export function RequestAnswer({ room: { room, kind }, request }: { room: RoomState; request: RoomRequest }): ReactNode {
  const { hidden } = useEngine();
  const api = useApi(ModerationApi);
  const setBlocked = useSetBlocked();
  const [, go] = useLocation();
  const [dialog, confirm] = useConfirm();
  const [reporting, setReporting] = useState(false);
  const { busy, error, run } = useBusy();
  const name = usePerson(request.from);
  const origin = useOrigin(kind, request.from);
  const accept = async (): Promise<void> => {
    await api.acceptRequest(room);
    if (kind === 'workspace') selectWorkspace(room);
    await hidden.refresh();
  };
  const decline = async (first?: () => Promise<unknown>): Promise<void> => {
    const send = async (): Promise<void> => {
      await first?.();
      await api.declineRequest(room);
    };
    // A declined direct room stays in the list of requests. Other rooms leave it before the user is removed from them.
    await (kind === 'direct' ? send() : hidden.dismissDuring(room, send));
    await hidden.refresh();
    // Otherwise the page has left already, and the user may have opened another request.
    if (kind === 'direct') go('/requests', { replace: true });
  };
  const block = (): void =>
    confirm({
      title: moderationText('block.title', { name }),
      text: moderationText('block.text'),
      action: moderationText('block'),
      danger: true,
      onConfirm: () => decline(() => setBlocked(request.from, true)),
    });
  return (
    <section aria-label={t('request')} className="space-y-3 border-t border-line bg-panel p-4 text-center wrap-anywhere">
      <div>
        <p className="font-medium">{request.declined ? t('declined') : origin}</p>
        <p className="text-sm text-ink-2">{t('private')}</p>
      </div>
      <ErrorText>{error}</ErrorText>
      <div className="flex flex-wrap justify-center gap-2">
        <button type="button" className="btn btn-accent" disabled={busy} onClick={() => void run(accept)}>
          {t('accept')}
        </button>
        {!request.declined && (
          <>
            <button type="button" className="btn btn-quiet" disabled={busy} onClick={() => void run(() => decline())}>
              {t('decline')}
            </button>
            <button type="button" className="btn btn-quiet text-danger" disabled={busy} onClick={block}>
              {t('block')}
            </button>
          </>
        )}
        <button type="button" className="btn btn-quiet" onClick={() => setReporting(true)}>
          {moderationText('report.request')}
        </button>
      </div>
      {reporting && <ReportUserDialog subject="request" id={room} onClose={() => setReporting(false)} />}
      {dialog}
    </section>
  );
}
