// The counts and authors of an import.

import type { ImportedAuthor, ImportOptions, ImportReport } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { Tile } from '../components/Avatar';
import { Dialog } from '../components/Dialog';
import { Notice } from '../components/Form';
import { Pending, Row } from '../components/List';
import { SecretLink } from '../components/SecretLink';
import { useManagement } from '../model/api';
import { useLoad } from '../model/useLoad';
import { numberOf } from '../words';
import { t } from '../words/features/transfer';

const TOTALS = ['rooms', 'messages', 'existing', 'repaired', 'reactions', 'pins', 'files'] as const;

type Line = [label: string, count: number, example?: string];

interface Props {
  report: ImportReport;
  options: ImportOptions;
  onMap: (map: Record<string, string>) => void;
}

export function ImportResult({ report, options, onMap }: Props): ReactNode {
  const [inviting, setInviting] = useState<ImportedAuthor>();
  const skipped = [...Object.entries(report.skipped), ...report.problems.map((problem) => [problem, 1] as const)];
  const isLoss = ([reason]: readonly [string, number]): boolean => report.losses?.includes(reason) ?? false;
  const line = (kind: 'lost' | 'skipped' | 'warning', [reason, count]: readonly [string, number]): Line => [
    t(kind, { reason }),
    count,
    report.examples[reason],
  ];
  // Real exports have dozens of these, which would push the authors off the screen.
  const fields = skipped.filter(([reason]) => /^\w+ field `/.test(reason));
  const counts = [
    ...TOTALS.map((name): Line => [t(name), report[name] ?? 0]),
    ...Object.entries(report.warnings).map((entry) => line('warning', entry)),
    ...skipped.filter((entry) => !isLoss(entry) && !fields.includes(entry)).map((entry) => line('skipped', entry)),
  ];
  const mapping = Boolean(options.dry_run) || report.error !== null;
  return (
    <>
      {report.done && !report.error && <Notice>{t(options.dry_run ? 'checked' : 'done', { format: report.format })}</Notice>}
      <Counts lines={skipped.filter(isLoss).map((entry) => line('lost', entry))} className="text-danger" />
      <Counts lines={counts} />
      {fields.length > 0 && (
        <details>
          <summary className="cursor-pointer py-1 text-sm">{t('fields')}</summary>
          <Counts lines={fields.map((entry) => line('skipped', entry))} />
        </details>
      )}
      {mapping && report.authors.length > 0 && <p className="text-sm">{t('map.hint')}</p>}
      <ul className="max-h-96 overflow-y-auto">
        {report.authors.map((author) => (
          <Row
            key={author.key}
            icon={<Tile id={author.user} name={author.name} />}
            title={author.name}
            detail={<bdi>{author.username ? `@${author.username}` : author.key}</bdi>}
          >
            {mapping && (!author.username || options.map?.[author.key] !== undefined) && (
              <input
                aria-label={t('map', { name: author.name })}
                className="field min-w-0 flex-1"
                value={options.map?.[author.key] ?? ''}
                onChange={(event) => onMap({ ...options.map, [author.key]: event.target.value.trim() })}
              />
            )}
            {author.username && author.placeholder && (
              <button type="button" className="btn btn-quiet" onClick={() => setInviting(author)}>
                {t('invite')}
              </button>
            )}
          </Row>
        ))}
      </ul>
      {inviting && <Invitation author={inviting} onClose={() => setInviting(undefined)} />}
    </>
  );
}

function Invitation({ author, onClose }: { author: ImportedAuthor; onClose: () => void }): ReactNode {
  const api = useManagement();
  const reset = useLoad(author.user, () => api.createPasswordReset(author.user));
  return (
    <Dialog title={t('invite')} hint={t('invite.hint', { name: author.name })} onClose={onClose}>
      {reset.data ? <SecretLink label={t('invite')} path="/reset" code={reset.data.code} /> : <Pending source={reset} />}
    </Dialog>
  );
}

function Counts({ lines, className = 'text-ink-2' }: { lines: Line[]; className?: string }): ReactNode {
  const shown = lines.filter(([, count]) => count > 0);
  if (shown.length === 0) return null;
  return (
    <dl className="space-y-1 text-sm">
      {shown.map(([label, count, example], index) => (
        <div key={index} className="flex justify-between gap-4">
          <dt className={`wrap-anywhere ${className}`}>
            {label}
            {example && (
              <q className="block text-xs">
                <bdi>{example}</bdi>
              </q>
            )}
          </dt>
          <dd className="font-medium tabular-nums">{numberOf(count)}</dd>
        </div>
      ))}
    </dl>
  );
}
