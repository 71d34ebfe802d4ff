// Lets an administrator look up why a message did or did not notify a user.

import type { RoomId, UserId } from '@hubbub/sdk';
import { useState, type FormEvent, type ReactNode } from 'react';
import { ErrorText, Field, submitted } from '../components/Form';
import { useManagement } from '../model/api';
import { allPages } from '../model/useLoad';
import { useBusy } from '../rooms/useBusy';
import { t } from '../words/features/notify';
import { Explanation } from './Explanation';

type Lookup = { room: RoomId; seq: number; user: UserId } | 'admin.badLink' | 'admin.noUser';

export default function AdminNotifications(): ReactNode {
  const api = useManagement();
  const { busy, error, run } = useBusy();
  const [lookup, setLookup] = useState<Lookup>();
  const resolve = async (link: string, name: string): Promise<Lookup> => {
    const [, room, seq] = /\/r\/([\da-f-]{36})\/(\d+)/.exec(link) ?? [];
    if (!room) return 'admin.badLink';
    const pages = await allPages((cursor) => api.users({ q: name, cursor }));
    const user = pages.flatMap(({ users }) => users).find((each) => each.name.toLowerCase() === name);
    return user ? { room, seq: Number(seq), user: user.id } : 'admin.noUser';
  };
  const submit = (event: FormEvent<HTMLFormElement>): void => {
    const value = submitted(event);
    setLookup(undefined);
    void run(async () => setLookup(await resolve(value('link'), value('user').trim().replace(/^@/, '').toLowerCase())));
  };
  return (
    <form className="space-y-4" onSubmit={submit}>
      <p className="text-sm text-ink-2">{t('admin.text')}</p>
      <Field name="link" label={t('admin.link')} dir="ltr" required />
      <Field name="user" label={t('admin.user')} dir="ltr" required autoCapitalize="none" />
      <button type="submit" className="btn btn-accent" disabled={busy}>
        {t('admin.check')}
      </button>
      <ErrorText>{error ?? (typeof lookup === 'string' && t(lookup))}</ErrorText>
      {typeof lookup === 'object' && <Explanation {...lookup} />}
    </form>
  );
}
