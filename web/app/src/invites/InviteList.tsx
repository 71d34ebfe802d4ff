// Active invite links of either kind, with buttons to create and revoke them.

import type { Role } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { useConfirm } from '../components/Confirm';
import { Icon } from '../components/Icon';
import { Badge, List, Row } from '../components/List';
import type { Loaded } from '../model/useLoad';
import { say, spoken } from '../words';
import { t as invitesText } from '../words/features/invites';

export interface InviteSummary {
  id: string;
  note: string;
  uses: number;
  uses_max: number;
  expires_at: number;
  role?: Role;
}

interface InviteListProps {
  text: string;
  invites: Loaded<readonly InviteSummary[]>;
  onCreate?: () => void;
  onRevoke: (id: string) => Promise<void>;
}

export function InviteList({ text, invites, onCreate, onRevoke }: InviteListProps): ReactNode {
  const [dialog, confirm] = useConfirm();
  const date = new Intl.DateTimeFormat(spoken().locale, { dateStyle: 'medium', timeStyle: 'short' });
  const revoke = (id: string): void =>
    confirm({
      title: invitesText('invites.revokeTitle'),
      text: invitesText('invites.revokeText'),
      action: invitesText('invites.revoke'),
      danger: true,
      onConfirm: () => onRevoke(id).then(invites.reload),
    });
  return (
    <>
      <div className="flex flex-wrap items-center gap-x-6 gap-y-3">
        <p className="min-w-56 flex-1 text-sm text-ink-2">{text}</p>
        {onCreate && (
          <button type="button" className="btn btn-accent" onClick={onCreate}>
            <Icon name="plus" size={18} />
            {invitesText('invites.new')}
          </button>
        )}
      </div>
      <List source={invites} items={invites.data ?? []} empty={invitesText('invites.none')}>
        {({ id, note, role, uses, uses_max: most, expires_at: expires }) => (
          <Row
            key={id}
            icon={<Icon name="link" className="text-ink-3" />}
            title={note || invitesText('invites.link')}
            badges={role && <Badge>{say(`role.${role}`)}</Badge>}
            detail={invitesText('invites.detail', { uses, most, when: date.format(expires) })}
          >
            <button type="button" className="btn btn-danger" onClick={() => revoke(id)}>
              {invitesText('invites.revoke')}
            </button>
          </Row>
        )}
      </List>
      {dialog}
    </>
  );
}
