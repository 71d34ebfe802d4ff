// The moderation items in the menu of another user's message.

import type { ReactNode } from 'react';
import { Icon } from '../components/Icon';
import type { MenuItem } from '../components/Menu';
import { contentOf } from '../model/message';
import { marksWith } from '../model/overlay';
import { useApp } from '../model/state';
import { useRoles } from '../model/useRoles';
import type { MenuItemProps } from '../room/extensions';
import { t } from '../words/features/moderation';
import { ReportDialog } from './dialogs';
import { useUserActions } from './userActions';

export default function MessageMenu({ view, event, close, showDialog }: MenuItemProps): ReactNode {
  const { state } = view.room;
  const mine = useApp((app) => app.me === event.user);
  const role = useRoles(state.room, mine ? [] : [event.user])(event.user);
  const actionsFor = useUserActions(state, showDialog, close);
  if (mine) return null;
  const { text, unreadable } = contentOf(event, marksWith(view.room, view.marks, event.seq));
  const report: MenuItem = {
    label: t('report'),
    icon: 'alert',
    onSelect: () => showDialog((done) => <ReportDialog room={state} seq={event.seq} text={unreadable ? '' : text} onClose={done} />),
  };
  return [report, ...actionsFor(event.user, role ?? 'guest')].map(({ label, icon, onSelect }) => (
    <button key={label} type="button" className="menu-item" onClick={onSelect}>
      <Icon name={icon} size={18} />
      {label}
    </button>
  ));
}
