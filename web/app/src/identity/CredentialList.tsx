// An account's credentials and their recent changes, as its user and administrators see them.

import type { AccountCredential, CredentialChange } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { Badge } from '../components/List';
import { whenOf } from '../later/times';
import { clockOf, dayOf } from '../model/times';
import { t } from '../words/features/recovery';

interface Props {
  credentials: AccountCredential[];
  actions: (credential: AccountCredential) => ReactNode;
}

export function CredentialList({ credentials, actions }: Props): ReactNode {
  return (
    <ul className="divide-y divide-line rounded-xl border border-line bg-raised">
      {credentials.map((credential) => (
        <li key={credential.id} className="flex flex-wrap items-center gap-2 p-3">
          <div className="min-w-40 flex-1 text-sm">
            <div className="flex flex-wrap items-center gap-x-2">
              <span className="font-medium">{t(`kind.${credential.kind}`)}</span>
              {credential.suspended && <Badge warning>{t('suspended')}</Badge>}
            </div>
            <p className="wrap-anywhere">
              <bdi>{credential.label}</bdi>
            </p>
            <p className="text-xs wrap-anywhere text-ink-2">
              <bdi>{credential.kind === 'scheduled_message' && credential.at ? whenOf(credential.at) : credential.issuer}</bdi>
            </p>
          </div>
          <div className="flex gap-2 empty:hidden">{actions(credential)}</div>
        </li>
      ))}
    </ul>
  );
}

export function RecentChanges({ changes }: { changes: CredentialChange[] }): ReactNode {
  if (changes.length === 0) return null;
  return (
    <section className="space-y-2">
      <h3 className="text-sm font-semibold">{t('changes.title')}</h3>
      <ul className="space-y-1 text-sm">
        {changes.map(({ kind, at }) => (
          <li key={`${kind} ${at}`} className="flex flex-wrap items-baseline justify-between gap-x-4">
            {t(`change.${kind}`)}
            <time className="text-xs text-ink-2">
              {dayOf(at)}, {clockOf(at)}
            </time>
          </li>
        ))}
      </ul>
    </section>
  );
}
