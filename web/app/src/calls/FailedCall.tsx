// Takes the mini player's place when a call's controls fail, so that the user can still hang up.

import type { ReactNode } from 'react';
import { Icon } from '../components/Icon';
import { say } from '../words';
import { useCalls } from './store';

function FailedCall({ children }: { children: ReactNode }): ReactNode {
  const session = useCalls(({ active }) => active?.session);
  const checking = useCalls((store) => store.checking);
  return (
    <aside className="card fixed end-3 top-30 z-30 flex w-64 flex-col p-2" aria-label={say('call.title')}>
      {children}
      {session ? (
        <button type="button" className="btn btn-quiet m-2 text-danger" onClick={() => session.leave()}>
          <Icon name="close" size={18} />
          {say('call.hangUp')}
        </button>
      ) : (
        checking && (
          <button type="button" className="btn btn-quiet m-2" onClick={() => useCalls.setState({ checking: undefined })}>
            {say('close')}
          </button>
        )
      )}
    </aside>
  );
}

export const failedCall = (notice: ReactNode): ReactNode => <FailedCall>{notice}</FailedCall>;
