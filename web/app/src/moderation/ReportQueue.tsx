// A scope's reports, each with the reported profile or the conversation around the message.

import {
  ModerationApi,
  type ContextMessage,
  type MessageReport,
  type ModerationRule,
  type ModerationScope,
  type ReportOutcome,
} from '@hubbub/sdk';
import { useEffect, useEffectEvent, useState, type ReactNode } from 'react';
import { ErrorText } from '../components/Form';
import { Badge, List, Pending } from '../components/List';
import { ProfileTrigger } from '../components/ProfileTrigger';
import { useApi } from '../model/api';
import { canResolve } from '../model/permissions';
import { useApp } from '../model/state';
import { agoOf } from '../model/times';
import { useEngine } from '../model/use';
import { useLoad } from '../model/useLoad';
import { useBusy } from '../rooms/useBusy';
import { t as encryptionText } from '../words/features/e2ee';
import { t as common } from '../words/features/moderation';
import { t } from '../words/features/moderation-admin';
import { translateNodes } from '../words/translateNodes';
import { CurrentProfile } from './CurrentProfile';
import { SanctionDialog } from './dialogs';
import { onNewReport, setOpenReports } from './openReports';
import { ClearProfileDialog } from './profileDialogs';
import { SourceText } from './SourceText';
import { usePages } from './usePages';

const NO_ROOM = '00000000-0000-0000-0000-000000000000';

/** Only a rule reports a room's name alone. */
function subjectOf({ room, seq, context_to: contextTo, reporters }: MessageReport): 'message' | 'profile' | 'request' | 'name' {
  if (seq > 0) return 'message';
  if (room === NO_ROOM) return 'profile';
  return contextTo > 0 || reporters.length > 0 ? 'request' : 'name';
}

export function ReportQueue({ scope, resolved }: { scope: ModerationScope; resolved: boolean }): ReactNode {
  const api = useApi(ModerationApi);
  const { first, pages, more } = usePages(`${scope} ${resolved}`, (cursor) => api.reports(scope, { resolved, cursor, limit: 10 }));
  const rules = useLoad(scope, () => api.rules(scope));
  const { client } = useEngine();
  useEffect(() => first.data && setOpenReports(scope, first.data.open), [scope, first.data]);
  // A reload would drop the later pages that the moderator is reading.
  const onReport = useEffectEvent((reported: ModerationScope) => reported === scope && pages.length <= 1 && first.reload());
  useEffect(() => onNewReport(client, (reported) => onReport(reported)), [client]);
  return (
    <>
      <div className="flex items-center justify-between gap-2 text-sm text-ink-2">
        <span>{first.data && t('reports.open', { total: first.data.open })}</span>
        <button type="button" className="btn btn-quiet" onClick={first.reload}>
          {t('refresh')}
        </button>
      </div>
      <List source={first} items={pages.flatMap((page) => page.reports)} empty={t('reports.empty')} onMore={more}>
        {(report) => <ReportCard key={report.id} report={report} rules={rules.data ?? []} onResolved={first.reload} />}
      </List>
    </>
  );
}

function ReportCard({ report, rules, onResolved }: { report: MessageReport; rules: ModerationRule[]; onResolved: () => void }): ReactNode {
  const api = useApi(ModerationApi);
  const context = useLoad(`${report.id} ${report.reporters.length}`, () => api.reportContext(report.id));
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
