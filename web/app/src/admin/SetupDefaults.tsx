// Finishes first-run setup in the background, and says so if it cannot.

import type { ReactNode } from 'react';
import { ErrorText } from '../components/Form';
import { useManagement } from '../model/api';
import { useApp } from '../model/state';
import { useLoad } from '../model/useLoad';
import { say } from '../words';
import { t } from '../words/features/alerts';
import { finishFirstRun } from './finishFirstRun';

export function SetupDefaults(): ReactNode {
  const api = useManagement();
  const me = useApp((state) => state.me);
  const { error, reload } = useLoad(me, () => finishFirstRun(api, me));
  if (!error) return null;
  return (
    <ErrorText>
      {t('setup.failed')}{' '}
      <button type="button" className="font-medium underline" onClick={reload}>
        {say('again')}
      </button>
    </ErrorText>
  );
}
