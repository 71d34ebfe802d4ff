// Sends a new invitation link to a list of addresses. Absent on a server that sends no e-mail.

import { NotificationsApi } from '@hubbub/sdk';
import { useState, type FormEvent, type ReactNode } from 'react';
import { ErrorText, Field, Notice } from '../components/Form';
import { useApi } from '../model/api';
import { useBusy } from '../rooms/useBusy';
import { listOf } from '../words';
import { t } from '../words/features/email';
import { useEmailEnabled } from './emailApi';

export function EmailInvitation({ code }: { code: string }): ReactNode {
  const api = useApi(NotificationsApi);
  const enabled = useEmailEnabled();
  const { busy, error, run } = useBusy();
  const [text, setText] = useState('');
  const [sent, setSent] = useState<string[]>([]);
  if (!enabled) return null;
  // After a failure, the field holds the addresses that are left.
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    const addresses = [...new Set(text.replace(/[^,;<>@]*<([^>]*)>/g, ' $1 ').match(/[^\s,;،]+/g))];
    void run(async () => {
      for (const [index, address] of addresses.entries()) {
        await api.emailInvitation(code, address);
        setSent((earlier) => [...earlier, address]);
        setText(addresses.slice(index + 1).join(', '));
      }
    });
  };
  return (
    <form className="mt-4 space-y-3 border-t border-line pt-4" onSubmit={submit}>
      <Field
        label={t('invite')}
        hint={t('invite.hint')}
        dir="ltr"
        inputMode="email"
        required
        disabled={busy}
        value={text}
        onChange={(event) => setText(event.target.value)}
      />
      {sent.length > 0 && <Notice>{t('invite.sent', { addresses: listOf(sent) })}</Notice>}
      <ErrorText>{error}</ErrorText>
      <button type="submit" className="btn btn-quiet w-full" disabled={busy}>
        {t('sendLink')}
      </button>
    </form>
  );
}
