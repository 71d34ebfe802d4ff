// Devices, the WHIP endpoint, and ending the call for everybody.

import type { Call, MediaAccess } from '@hubbub/sdk';
import { CallsApi, type CallSession } from '@hubbub/sdk/calls';
import { useState, type ReactNode } from 'react';
import { Dialog } from '../components/Dialog';
import { ErrorText, Field } from '../components/Form';
import { canManage } from '../model/permissions';
import { useApp } from '../model/state';
import { useEngine } from '../model/use';
import { t } from '../words/features/calls';
import { attempt } from './actions';
import { DeviceFields } from './Controls';
import { useCalls } from './store';

export function CallSettings({ session, call, onClose }: { session: CallSession; call: Call; onClose: () => void }): ReactNode {
  const api = new CallsApi(useEngine().client);
  const [whip, setWhip] = useState<MediaAccess>();
  const warning = useCalls((store) => store.warning);
  const canEnd = useApp(({ me, rooms }) => me === call.started_by || canManage(rooms[session.room]?.state));
  return (
    <Dialog title={t('settings')} onClose={onClose}>
      <div className="space-y-3">
        <DeviceFields media={session.media} />
        {whip && (
          <>
            <Field label={t('whipUrl')} value={whip.url} readOnly dir="ltr" onFocus={(event) => event.target.select()} />
            <Field
              label={t('whipToken')}
              hint={t('whipHint')}
              value={whip.token}
              readOnly
              dir="ltr"
              onFocus={(event) => event.target.select()}
            />
          </>
        )}
        <ErrorText>{warning}</ErrorText>
        <div className="flex flex-wrap gap-2">
          {call.kind === 'stream' && !whip && (
            <button type="button" className="btn btn-quiet" onClick={() => attempt(api.whip(session.room).then(setWhip))}>
              {t('whip')}
            </button>
          )}
          {canEnd && (
            <button type="button" className="btn btn-danger" onClick={() => attempt(api.end(session.room))}>
              {t('endForAll')}
            </button>
          )}
        </div>
      </div>
    </Dialog>
  );
}
