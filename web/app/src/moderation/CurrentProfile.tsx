// A reported user's picture, names and status as they are now.

import type { UserId } from '@hubbub/sdk';
import { useEffect, type ReactNode } from 'react';
import { Avatar } from '../components/Avatar';
import { useFileService } from '../files/service';
import { useFreshProfile } from '../model/use';
import { t } from '../words/features/moderation-admin';

export function CurrentProfile({ user }: { user: UserId }): ReactNode {
  const profile = useFreshProfile(user);
  const { pictures } = useFileService();
  useEffect(() => pictures.load(`users/${user}`, 0), [pictures, user]);
  return (
    <section aria-label={t('reports.profileNow')} className="flex items-center gap-3 rounded-lg border border-line px-3 py-2 text-sm">
      <Avatar id={user} size={64} />
      <div className="min-w-0">
        <h3 className="text-xs font-semibold text-ink-2">{t('reports.profileNow')}</h3>
        {profile && (
          <p>
            <bdi className="font-semibold">{profile.display}</bdi> <bdi className="text-ink-2">@{profile.name}</bdi>
          </p>
        )}
        <p>
          <bdi>{profile?.status_text}</bdi>
        </p>
      </div>
    </section>
  );
}
