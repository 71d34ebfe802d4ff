// The message menu's entries for threads and saving.

import { messageOf, ThreadsApi } from '@hubbub/sdk';
import { useContext, type ReactNode } from 'react';
import { Icon } from '../components/Icon';
import { useApi } from '../model/api';
import { toast } from '../model/state';
import { useLoad } from '../model/useLoad';
import { useActions } from '../room/actions';
import type { MenuItemProps } from '../room/extensions';
import { toastError } from '../rooms/useBusy';
import { say } from '../words';
import { t } from '../words/features/search';
import { PanelRoot } from './ThreadLink';

export function ReplyMenuItem({ event, close }: MenuItemProps): ReactNode {
  const actions = useActions();
  const inThread = useContext(PanelRoot) !== null;
  const open = (): void => {
    close();
    actions.openThread(messageOf(event)?.thread?.root ?? event.seq);
  };
  if (inThread) return null;
  return (
    <button type="button" className="menu-item" onClick={open}>
      <Icon name="chat" size={18} />
      {say('thread.reply')}
    </button>
  );
}

export function SaveMenuItem({ event, close }: MenuItemProps): ReactNode {
  const api = useApi(ThreadsApi);
  const saved = useLoad(event.room, () => api.savedIn(event.room)).data?.includes(event.seq) ?? false;
  const toggle = (): void => {
    close();
    api.save(event.room, event.seq, !saved).then(() => toast(t(saved ? 'unsavedToast' : 'savedToast')), toastError);
  };
  return (
    <button type="button" className="menu-item" onClick={toggle}>
      <Icon name="bookmark" size={18} />
      {t(saved ? 'unsave' : 'save')}
    </button>
  );
}
