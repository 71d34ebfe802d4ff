// What the call screens say about the room, encryption and problems.

import type { CallTransport, RoomId } from '@hubbub/sdk';
import type { CallSession, CallView } from '@hubbub/sdk/calls';
import type { ReactNode } from 'react';
import { Icon } from '../components/Icon';
import { roomName } from '../model/names';
import { useApp } from '../model/state';
import { say } from '../words';
import { t } from '../words/features/calls';
import { useCalls } from './store';

export const useRoomName = (room: RoomId): string =>
  useApp(({ rooms, people, members, me }) => (rooms[room] ? roomName(rooms[room], people, members[room], me) : ''));

/** Members of an encrypted room would otherwise assume that a call is protected as their messages are. */
export function EncryptionNote({ room, transport, stream }: { room: RoomId; transport?: CallTransport; stream?: boolean }): ReactNode {
  const isEncrypted = useApp(({ rooms }) => rooms[room]?.state.encrypted_since != null);
  if (!isEncrypted || !transport) return null;
  return (
    <p role="status" className="flex items-center gap-2 text-xs">
      <Icon name={transport === 'mesh' ? 'lock' : 'alert'} size={16} />
      {t(transport === 'mesh' ? 'encrypted' : 'notEncrypted')} {stream && transport === 'mesh' && t('streamNotEncrypted')}
    </p>
  );
}

export function Problems({ session, view }: { session: CallSession; view: CallView }): ReactNode {
  const warning = useCalls((store) => store.warning);
  const text = view.problem ? t(view.problem) : warning;
  const resolve = (): void => (view.problem ? void session.reconnect() : useCalls.setState({ warning: undefined }));
  if (!text) return null;
  return (
    <div role="alert" className="call-problem">
      <p>{text}</p>
      <button type="button" className="btn btn-quiet" onClick={resolve}>
        {say(view.problem ? 'again' : 'close')}
      </button>
    </div>
  );
}
