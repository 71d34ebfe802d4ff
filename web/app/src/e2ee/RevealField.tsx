// Lets a reporter choose how much of an encrypted message the moderators see. The default is nothing.

import { useState, type ReactNode } from 'react';
import { t } from '../words/features/e2ee';

export default function RevealField({ text }: { text: string }): ReactNode {
  const [reveals, setReveals] = useState(false);
  return (
    <div className="space-y-2 text-sm">
      <label className="flex items-center gap-2 font-medium pointer-coarse:min-h-11">
        <input type="checkbox" checked={reveals} onChange={({ target }) => setReveals(target.checked)} />
        {t('report.reveal')}
      </label>
      {reveals && <textarea name="revealed" dir="auto" rows={4} className="field py-2" aria-label={t('report.text')} defaultValue={text} />}
      <p className="text-xs text-ink-2">{t('report.hint')}</p>
    </div>
  );
}
