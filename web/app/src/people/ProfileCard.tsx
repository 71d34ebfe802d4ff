// A user's picture, names, presence and status, with ways to reach them.

import { ASSISTANT_USER, type UserId } from '@hubbub/sdk';
import { useEffect, useState, type ReactNode } from 'react';
import { createPortal } from 'react-dom';
import { useLocation } from 'wouter';
import { CallIcon } from '../calls/CallIcon';
import { useCalls } from '../calls/store';
import { Avatar, Dot, statusOf } from '../components/Avatar';
import { ErrorText } from '../components/Form';
import { Icon } from '../components/Icon';
import { Popover } from '../components/Popover';
import { useFileService } from '../files/service';
import { BotBadge } from '../integrations/BotBadge';
import { openDirectRoom } from '../model/direct';
import { closeProfile, type OpenCard } from '../model/profileCard';
import { useApp } from '../model/state';
import { agoOf } from '../model/times';
import { useEngine, useFreshProfile, useHere, usePerson } from '../model/use';
import type { Open } from '../rooms/dialogs';
import { useBusy } from '../rooms/useBusy';
import { chunk } from '../shell/lazy';
import { listOf, say } from '../words';
import { t } from '../words/features/people';
import { untilText } from './StatusExpiry';
import { useAffiliation } from './useAffiliation';

const dialogs = chunk(() => import('../moderation/profileDialogs'));
const ReportUserDialog = dialogs.lazy((module) => module.ReportUserDialog);
const ClearProfileDialog = dialogs.lazy((module) => module.ClearProfileDialog);

type OnOpen = (open: Open | null) => void;

export default function ProfileCard({ card: { user, anchor, container }, onOpen }: { card: OpenCard; onOpen: OnOpen }): ReactNode {
  const name = usePerson(user);
  const profile = useFreshProfile(user);
  const isPerson = !profile?.bot && user !== ASSISTANT_USER;
  const { external, workspaces = [] } = useAffiliation(user) ?? {};
  const shared = useApp(({ rooms }) => listOf(workspaces.flatMap((id) => rooms[id]?.state.settings.name ?? [])));
  const { pictures } = useFileService();
  useEffect(() => pictures.load(`users/${user}`, 0), [pictures, user]);
  const [dialog, setDialog] = useState<'report' | 'clear'>();
  const reportable = useApp(({ me }) => me !== user) && user !== ASSISTANT_USER;
  const clearable = useApp(({ me, people }) => people[me]?.admin === true) && !profile?.admin;
  if (dialog === 'report') return <ReportUserDialog subject="profile" id={user} onClose={closeProfile} />;
  if (dialog === 'clear') return <ClearProfileDialog scope="server" user={user} onClose={closeProfile} />;
  return createPortal(
    <Popover anchor={anchor} label={t('card', { name })} className="w-80" onClose={closeProfile}>
      <div className="space-y-3 p-2.5 wrap-anywhere">
        <div className="flex items-center gap-3">
          <Avatar id={user} size={64} />
          <div className="min-w-0">
            <h2 className="text-lg leading-tight font-semibold">
              <bdi>{name}</bdi> <BotBadge user={user} />
            </h2>
            {profile?.name && (
              <p className="text-sm text-ink-2">
                <bdi>@{profile.name}</bdi>
              </p>
            )}
            {profile?.disabled && <p className="text-sm text-ink-2">{say('profile.disabled')}</p>}
            {profile && isPerson && !profile.disabled && <Presence user={user} />}
          </div>
        </div>
        {profile?.status_text && (
          <p className="rounded-lg bg-panel px-3 py-2 text-sm">
            <bdi>{profile.status_text}</bdi>
            {profile.status_until && <span className="block text-xs text-ink-2">{untilText(profile.status_until)}</span>}
          </p>
        )}
        {shared && <p className="text-sm text-ink-2">{t('shared', { names: shared })}</p>}
        {external && <p className="rounded-lg bg-loud-soft px-3 py-2 text-sm text-loud">{say('outsider.hint')}</p>}
        {profile && !profile.disabled && <Actions user={user} callable={isPerson} onOpen={onOpen} />}
        {profile && reportable && (
          <div className="flex flex-wrap gap-2 *:grow">
            <button type="button" className="btn btn-quiet" onClick={() => setDialog('report')}>
              {t('report')}
            </button>
            {clearable && (
              <button type="button" className="btn btn-quiet text-danger" onClick={() => setDialog('clear')}>
                {t('clear')}
              </button>
            )}
          </div>
        )}
      </div>
    </Popover>,
    container,
  );
}

function Presence({ user }: { user: UserId }): ReactNode {
  const { status = 'offline', last_seen: lastSeen } = useHere(user) ?? {};
  return (
    <p className="flex items-center gap-1.5 text-sm text-ink-2">
      <Dot status={status} />
      {status === 'offline' && lastSeen ? say('header.last', { when: agoOf(lastSeen) }) : statusOf(status)}
    </p>
  );
}

function Actions({ user, callable, onOpen }: { user: UserId; callable: boolean; onOpen: OnOpen }): ReactNode {
  const engine = useEngine();
  const own = useApp(({ me }) => me === user);
  const [, go] = useLocation();
  const { busy, error, run } = useBusy();
  const leaveFor = (dialog: Open | null): void => {
    closeProfile();
    onOpen(dialog);
  };
  const contact = async (call: boolean): Promise<void> => {
    const room = await openDirectRoom(engine, user);
    leaveFor(null);
    go(`/r/${room}`);
    if (call && useCalls.getState().active?.session.room !== room) useCalls.setState({ checking: room });
  };
  return (
    <>
      <div className="flex flex-wrap gap-2 *:grow">
        <button type="button" className="btn btn-accent" disabled={busy} onClick={() => void run(() => contact(false))}>
          <Icon name="chat" size={18} />
          {own ? t('notes') : say('member.write')}
        </button>
        {own && (
          <button type="button" className="btn btn-quiet" onClick={() => leaveFor({ what: 'settings', tab: 'profile' })}>
            <Icon name="pen" size={18} />
            {say('profile.edit')}
          </button>
        )}
        {!own && callable && (
          <button type="button" className="btn btn-quiet" disabled={busy} onClick={() => void run(() => contact(true))}>
            <CallIcon name="phone" />
            {say('call.title')}
          </button>
        )}
      </div>
      <ErrorText>{error}</ErrorText>
    </>
  );
}
