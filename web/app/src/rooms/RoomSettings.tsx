// Renaming, archiving, leaving and deleting a channel, group or workspace.

import type { RoomKind, RoomSettings as Settings, RoomState } from '@hubbub/sdk';
import { useState, type FormEvent, type ReactNode } from 'react';
import { useLocation } from 'wouter';
import { useConfirm, type Confirmation } from '../components/Confirm';
import { ErrorText, Field, submitted } from '../components/Form';
import { Icon, type IconName } from '../components/Icon';
import { PictureField } from '../files/PictureField';
import { useManagement } from '../model/api';
import { channelName, checkNameIsFree, checkSettings } from '../model/channels';
import { useMay } from '../model/moderation';
import { canAddMembers, canBrowse, canDelete, canManage, withEffectiveRole } from '../model/permissions';
import { getApp, toast, useApp } from '../model/state';
import { useEngine } from '../model/use';
import { AssistantSettings } from '../assistant/AssistantSettings';
import { AudienceSettings } from '../audience/AudienceSettings';
import { RetentionSettings } from '../privacy/RetentionSettings';
import { ChannelModeration } from '../moderation/ChannelModeration';
import { useHasModeration } from '../moderation/useHasModeration';
import { t as deletionText } from '../words/features/deletion';
import { t as moderationText } from '../words/features/moderation';
import { ExportButton } from '../transfer/ExportButton';
import { say } from '../words';
import { t } from '../words/features/room-settings';
import { useBusy } from './useBusy';

export const deleteConfirmation = (kind: Exclude<RoomKind, 'direct'>, name: string, onConfirm: () => Promise<unknown>): Confirmation => ({
  title: deletionText('title', { name }),
  text: deletionText(`${kind}.text`),
  action: deletionText(kind),
  danger: true,
  onConfirm,
});

export function RoomSettings({
  room: state,
  onDone,
  onAddPeople,
}: {
  room: RoomState;
  onDone?: () => void;
  onAddPeople?: () => void;
}): ReactNode {
  const { client, hidden } = useEngine();
  const api = useManagement();
  const [, go] = useLocation();
  const { room, kind, settings } = state;
  const workspace = useApp((app) => app.rooms[settings.workspace ?? '']?.state);
  const [dialog, confirm] = useConfirm();
  const [moderating, setModerating] = useState(false);
  const { busy, error, run } = useBusy();
  const may = useMay(room);
  const effective = withEffectiveRole(state, workspace);
  const manages = canManage(effective) && !workspace?.settings.archived;
  const hasModeration = useHasModeration(state, manages);
  if (kind === 'direct')
    return (
      <>
        <p className="text-sm text-ink-2">{t('about.direct')}</p>
        <AssistantSettings room={state} />
        <RetentionSettings room={state} />
        <ExportButton room={state} />
      </>
    );

  const edits = manages && !settings.archived && may('change_settings');
  const name = `${kind === 'channel' ? '#' : ''}${settings.name || say('names.group')}`;
  // The event replaces all settings, so it starts from the newest ones.
  const update = async (changes: Settings): Promise<void> => {
    await client.now(room, { settings: { settings: { ...(getApp().rooms[room]?.state.settings ?? settings), ...changes } } });
    onDone?.();
  };
  const exit = (): void => {
    onDone?.();
    localStorage.removeItem('hubbub.room');
    go('/');
  };
  const remove = async (): Promise<void> => {
    await api.deleteRoom(room);
    hidden.dismiss(room);
    exit();
  };
  const save = (event: FormEvent<HTMLFormElement>): void => {
    const value = submitted(event);
    const renamesChannel = kind === 'channel' && value('name') !== settings.name;
    const changes = { name: renamesChannel ? channelName(value('name')) : value('name').trim(), topic: value('topic').trim() };
    void run(async () => {
      checkSettings(changes, kind !== 'group');
      if (renamesChannel && workspace && canBrowse(workspace)) await checkNameIsFree(client, workspace.room, changes.name, room);
      await update(changes);
      toast(say('form.saved'));
    });
  };
  const archiveText = t(kind === 'workspace' ? 'archive.workspaceText' : 'archive.text');
  const leaveText = t(
    kind === 'workspace' ? 'leave.workspaceText' : settings.public && canBrowse(workspace) ? 'leave.publicText' : 'leave.privateText',
  );
  const archive = (): void =>
    confirm({
      title: t('archive.title', { name }),
      text: archiveText,
      action: t('archive.action'),
      onConfirm: () => update({ archived: true }),
    });
  const leave = (): void =>
    confirm({
      title: t('leave.title', { name }),
      text: leaveText,
      action: t('about.leave'),
      danger: true,
      onConfirm: () => client.now(room, { leave: {} }).then(exit),
    });
  return (
    <>
      <div className="mb-5 flex flex-wrap gap-2 empty:hidden">
        {onAddPeople && canAddMembers(effective) && may('invite') && (
          <button type="button" className="btn btn-quiet" onClick={onAddPeople}>
            <Icon name="plus" size={18} />
            {say('invite.people')}
          </button>
        )}
        {kind !== 'workspace' && may('leave') && (
          <button type="button" className="btn btn-danger" onClick={leave}>
            <Icon name="out" size={18} />
            {t(`leave.${kind}`)}
          </button>
        )}
      </div>
      <form onSubmit={save} className="space-y-4">
        {edits && <PictureField room={room} name={settings.name || name} />}
        <Field
          name="name"
          label={say(kind === 'workspace' ? 'workspace.name' : 'name')}
          defaultValue={settings.name}
          readOnly={!edits}
          required={kind !== 'group'}
          autoComplete="off"
        />
        <Field
          name="topic"
          label={say(kind === 'workspace' ? 'workspace.description' : 'topic')}
          defaultValue={settings.topic}
          readOnly={!edits}
          autoComplete="off"
        />
        <ErrorText>{error}</ErrorText>
        {edits && (
          <button type="submit" className="btn btn-accent" disabled={busy}>
            {say('save')}
          </button>
        )}
      </form>
      <AssistantSettings room={state} />
      <RetentionSettings room={effective} />
      <ExportButton room={state} />
      <AudienceSettings room={effective} />
      <div className="mt-6 divide-y divide-line overflow-hidden rounded-xl border border-line bg-raised empty:hidden">
        {hasModeration && <Action icon="shield" label={moderationText('moderation')} onClick={() => setModerating(true)} />}
        {manages && may('archive') && (
          <Action
            icon="archive"
            label={t(`${settings.archived ? 'unarchive' : 'archive'}.${kind}`)}
            onClick={settings.archived ? () => void run(() => update({ archived: false })) : archive}
          />
        )}
        {kind === 'workspace' && <Action icon="out" danger label={t('leave.workspace')} onClick={leave} />}
        {canDelete(effective, workspace) && may('delete_room') && (
          <Action icon="trash" danger label={deletionText(kind)} onClick={() => confirm(deleteConfirmation(kind, name, remove))} />
        )}
      </div>
      {dialog}
      {moderating && <ChannelModeration room={room} onClose={() => setModerating(false)} />}
    </>
  );
}

function Action({ icon, label, danger, onClick }: { icon: IconName; label: string; danger?: boolean; onClick: () => void }): ReactNode {
  return (
    <button
      type="button"
      className={`menu-item min-h-12 rounded-none px-4 font-medium -outline-offset-2 ${danger ? 'text-danger' : ''}`}
      onClick={onClick}
    >
      <Icon name={icon} size={18} />
      {label}
    </button>
  );
}
