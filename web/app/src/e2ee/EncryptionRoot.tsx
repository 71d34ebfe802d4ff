// Ties the keys to the sign-in state, and shows the dialogs that do not belong to a room.

import { useEffect, type ReactNode } from 'react';
import { Dialog } from '../components/Dialog';
import { ENCRYPTED_ROOMS_ITEM, encryptedRooms, useKeyDiscards } from '../model/encryption';
import { useApp } from '../model/state';
import { useEngine } from '../model/use';
import { t } from '../words/features/e2ee';
import Recovery from './Recovery';
import { deleteDiscardedKeys, endSession, showDialog, startSession, useSession } from './session';
import { SignOutDialog } from './SignOutDialog';
import { VerificationDialog } from './VerificationDialog';

export default function EncryptionRoot(): ReactNode {
  const { client } = useEngine();
  const user = useApp((state) => state.phase === 'in' && state.me);
  const discards = useKeyDiscards();
  const rooms = useApp(() => encryptedRooms().join());
  const { dialog, verification } = useSession();
  useEffect(() => {
    if (rooms) localStorage.setItem(ENCRYPTED_ROOMS_ITEM, JSON.stringify([...client.rooms.encrypted]));
    if (!user) endSession();
    else if (client.rooms.me === user) startSession(client);
  }, [client, user, rooms]);
  useEffect(() => void deleteDiscardedKeys().catch(reportError), [discards]);
  return (
    <>
      {dialog === 'recovery' && (
        <Dialog title={t('title')} onClose={() => showDialog(undefined)}>
          <Recovery />
        </Dialog>
      )}
      {dialog === 'signOut' && <SignOutDialog />}
      {verification && <VerificationDialog state={verification} />}
    </>
  );
}
