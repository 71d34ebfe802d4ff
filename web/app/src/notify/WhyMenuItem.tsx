// "Why was I not notified?" in the menu of another user's message.

import type { ReactNode } from 'react';
import { Dialog } from '../components/Dialog';
import { Icon } from '../components/Icon';
import { useApp } from '../model/state';
import type { MenuItemProps } from '../room/extensions';
import { t } from '../words/features/notify';
import { Explanation } from './Explanation';

export default function WhyMenuItem({ event, showDialog }: MenuItemProps): ReactNode {
  const me = useApp((state) => state.me);
  if (event.user === me) return null;
  const dialog = (close: () => void): ReactNode => (
    <Dialog title={t('why')} onClose={close}>
      <Explanation room={event.room} seq={event.seq} />
    </Dialog>
  );
  return (
    <button type="button" className="menu-item" onClick={() => showDialog(dialog)}>
      <Icon name="bell" size={18} />
      {t('why')}
    </button>
  );
}
