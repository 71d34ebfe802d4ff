// Ties the keys to the sign-in state, and shows the dialogs that do not belong to a room.

import { useEffect, type ReactNode } from 'react';
import { Dialog } from '../components/Dialog';
import { ENCRYPTED_ROOMS_ITEM, encryptedRooms } from '../model/encryption';
import { getApp, useApp } from '../model/state';
import { useEngine } from '../model/use';
import { t } from '../words/features/e2ee';
import Recovery from './Recovery';
import { endSession, showDialog, startSession, useSession } from './session';
import { SignOutDialog } from './SignOutDialog';
import { VerificationDialog } from './VerificationDialog';

export default function EncryptionRoot(): ReactNode {
  const { client } = useEngine();
  const signedIn = useApp((state) => state.phase === 'in');
  const rooms = useApp(() => encryptedRooms().join());
  const { dialog, verification } = useSession();
  useEffect(() => {
    if (rooms) localStorage.setItem(ENCRYPTED_ROOMS_ITEM, JSON.stringify([...client.rooms.encrypted]));
    if (!signedIn) endSession().catch(reportError);
    else if (client.rooms.me === getApp().me) startSession(client);
  }, [client, signedIn, rooms]);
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
