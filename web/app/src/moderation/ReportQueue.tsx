// A scope's reports, each with the reported profile or the conversation around the message.

import {
  ModerationApi,
  type ContextMessage,
  type MessageReport,
  type ModerationRule,
  type ModerationScope,
  type ReportOutcome,
} from '@hubbub/sdk';
import { useEffect, useState, type ReactNode } from 'react';
import { ErrorText } from '../components/Form';
import { Badge, List, Pending } from '../components/List';
import { ProfileTrigger } from '../components/ProfileTrigger';
import { useApi } from '../model/api';
import { onSignal } from '../model/liveQuery';
import { canResolve } from '../model/permissions';
import { useApp } from '../model/state';
import { agoOf } from '../model/times';
import { useLive } from '../model/useLive';
import { usePages } from '../model/usePages';
import { useBusy } from '../rooms/useBusy';
import { t as encryptionText } from '../words/features/e2ee';
import { t as common } from '../words/features/moderation';
import { t } from '../words/features/moderation-admin';
import { translateNodes } from '../words/translateNodes';
import { CurrentProfile } from './CurrentProfile';
import { SanctionDialog } from './dialogs';
import { setOpenReports } from './openReports';
import { ClearProfileDialog } from './profileDialogs';
import { SourceText } from './SourceText';

const NO_ROOM = '00000000-0000-0000-0000-000000000000';

/** Only a rule reports a room's name alone. */
function subjectOf({ room, seq, context_to: contextTo, reporters }: MessageReport): 'message' | 'profile' | 'request' | 'name' {
  if (seq > 0) return 'message';
  if (room === NO_ROOM) return 'profile';
  return contextTo > 0 || reporters.length > 0 ? 'request' : 'name';
}

export function ReportQueue({ scope, resolved }: { scope: ModerationScope; resolved: boolean }): ReactNode {
  const api = useApi(ModerationApi);
  const on = onSignal('reports', ({ data }) => data === scope);
  const pages = usePages(`${scope} ${resolved}`, (cursor) => api.reports(scope, { resolved, cursor, limit: 10 }), { on, polls: true });
  const rules = useLive(scope, () => api.rules(scope));
  const first = pages.data?.[0];
  useEffect(() => first && setOpenReports(scope, first.open), [scope, first]);
  return (
    <>
      <div className="flex items-center justify-between gap-2 text-sm text-ink-2">
        <span>{first && t('reports.open', { total: first.open })}</span>
        <button type="button" className="btn btn-quiet" onClick={pages.reload}>
          {t('refresh')}
        </button>
      </div>
      <List source={pages} items={pages.data?.flatMap((page) => page.reports) ?? []} empty={t('reports.empty')} onMore={pages.more}>
        {(report) => <ReportCard key={report.id} report={report} rules={rules.data ?? []} onResolved={pages.reload} />}
      </List>
    </>
  );
}

function ReportCard({ report, rules, onResolved }: { report: MessageReport; rules: ModerationRule[]; onResolved: () => void }): ReactNode {
  const api = useApi(ModerationApi);
  const context = useLive(report.id, () => api.reportContext(report.id), {
    version: report.reporters.length,
    shows: ({ messages }) => [{ user: report.author }, ...messages.map(({ seq, user }) => ({ room: report.room, seq, user }))],
    // An erasure removes the report's copy of the text some time after the message.
    polls: true,
  });
  const [sanctioning, setSanctioning] = useState(false);
  const [clearing, setClearing] = useState(false);
  const subject = subjectOf(report);
  const hasProfile = subject === 'profile' || subject === 'request';
  const { busy, error, run } = useBusy();
  const { resolution, workspace } = report;
  const own = useApp(({ me }) => me === report.author);
  const resolvable = useApp(({ me, rooms }) => canResolve(report.author, me, rooms[workspace ?? '']?.state));
  const current = context.data?.messages.find(({ seq }) => seq === report.seq);
  const earlierTexts = context.data?.reported?.filter((text) => text && text !== current?.text) ?? [];
  const hasConversation = subject === 'message' || Boolean(context.data?.messages.length);
  const scope = workspace ?? 'server';
  const resolveButton = (outcome: ReportOutcome, label = t(`resolve.${outcome}`)): ReactNode => (
    <button
      type="button"
      className={`btn btn-quiet ${outcome === 'deleted' ? 'text-danger' : ''}`}
      disabled={busy}
      onClick={() => void run(() => api.resolveReport(report.id, outcome).then(onResolved))}
    >
      {label}
    </button>
  );
  return (
    <li className="space-y-3 p-4 wrap-anywhere">
      <div className="flex flex-wrap items-baseline gap-x-2">
        <h2 className="font-semibold">
          <ProfileTrigger user={report.author} />
        </h2>
        <span className="text-sm text-ink-2">
          {subject !== 'message' && `${t(`reports.${subject}`)} · `}
          {subject !== 'profile' && (
            <>
              <bdi>{context.data && (context.data.room_name || t('reports.private'))}</bdi> ·{' '}
            </>
          )}
          {agoOf(report.created_at)}
        </span>
      </div>
      <div className="flex flex-wrap gap-2 text-sm text-ink-2">
        {report.reporters.map(({ user, category }) => (
          <span key={user}>
            <Badge warning>{common(`category.${category}`)}</Badge>{' '}
            {translateNodes(t, 'reports.by', { name: <ProfileTrigger user={user} /> })}
          </span>
        ))}
        {report.rules.map((id) => (
          <span key={id}>
            <Badge warning>{t('rule')}</Badge> <bdi>{rules.find((rule) => rule.id === id)?.name}</bdi>
          </span>
        ))}
      </div>
      {earlierTexts.length > 0 && (
        <section aria-label={t('reports.reported')} className="space-y-1 rounded-lg border-s-3 border-loud bg-loud-soft px-3 py-2 text-sm">
          <h3 className="text-xs font-semibold text-loud">{t('reports.reported')}</h3>
          {earlierTexts.map((text) =>
            subject === 'message' ? (
              <SourceText key={text} user={report.author} text={text} />
            ) : (
              <p key={text} dir="auto" className="whitespace-pre-wrap">
                {text}
              </p>
            ),
          )}
        </section>
      )}
      {hasProfile && <CurrentProfile user={report.author} />}
      {earlierTexts.length > 0 && hasConversation && <h3 className="text-xs font-semibold text-ink-2">{t('reports.now')}</h3>}
      {context.data && hasConversation && (
        <div className="overflow-hidden rounded-lg border border-line text-sm">
          {context.data.messages.map((message) => (
            <Line
              key={message.seq}
              message={message === current && earlierTexts.includes(message.original ?? '') ? { ...message, original: undefined } : message}
              reported={message.seq === report.seq}
            />
          ))}
          {context.data.revealed && <p className="px-3 py-2 text-ink-2 italic">{encryptionText('report.unverified')}</p>}
          {!current && subject === 'message' && <p className="px-3 py-2 text-ink-2 italic">{t('reports.gone')}</p>}
        </div>
      )}
      {!context.data && <Pending source={context} />}
      <ErrorText>{error}</ErrorText>
      {resolution && (
        <p className="text-sm text-ink-2">
          <Badge>
            {t(resolution.outcome === 'deleted' && subject !== 'message' ? 'outcome.cleared' : `outcome.${resolution.outcome}`)}
          </Badge>{' '}
          <ProfileTrigger user={resolution.by} /> · {agoOf(resolution.at)}
        </p>
      )}
      <div className="flex flex-wrap gap-2">
        {!own && (
          <button type="button" className="btn btn-quiet" onClick={() => setSanctioning(true)}>
            {common('sanction')}
          </button>
        )}
        {!resolution && !resolvable && <p className="text-sm text-ink-2">{t('reports.own')}</p>}
        {!resolution && resolvable && (
          <>
            {resolveButton('dismissed')}
            {resolveButton('handled')}
            {current && resolveButton('deleted')}
            {(subject === 'request' || subject === 'name') && resolveButton('deleted', t(`resolve.${subject}`))}
            {hasProfile && (
              <button type="button" className="btn btn-quiet text-danger" onClick={() => setClearing(true)}>
                {common('clear')}
              </button>
            )}
          </>
        )}
      </div>
      {sanctioning && (
        <SanctionDialog
          user={report.author}
          reaches={[{ level: workspace ? 'workspace' : 'server', scope }]}
          onClose={() => setSanctioning(false)}
        />
      )}
      {clearing && (
        <ClearProfileDialog
          scope={scope}
          user={report.author}
          onCleared={subject === 'profile' ? () => api.resolveReport(report.id, 'deleted').then(onResolved) : undefined}
          onClose={() => setClearing(false)}
        />
      )}
    </li>
  );
}

function Line({ message: { user, text, original, files }, reported }: { message: ContextMessage; reported: boolean }): ReactNode {
  return (
    <div
      aria-current={reported || undefined}
      className={`border-s-3 px-3 py-1 ${reported ? 'border-loud bg-loud-soft' : 'border-transparent text-ink-2'}`}
    >
      <SourceText user={user} text={text} />
      {original !== undefined && <p className="text-xs">{t('reports.original', { text: original })}</p>}
      {files.length > 0 && <p className="text-xs">{t('reports.files', { names: files.join(', ') })}</p>}
    </div>
  );
}
