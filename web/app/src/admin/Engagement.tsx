// Active users, messages and shared files over the last 30 days.

import { ModerationApi, type EngagementDay } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { Pending } from '../components/List';
import { useApi } from '../model/api';
import { useLoad } from '../model/useLoad';
import { numberOf, spoken } from '../words';
import { t } from '../words/features/moderation-admin';
import './Engagement.css';

const SERIES = ['active_users', 'messages', 'media'] as const;

const dateOf = ({ at }: EngagementDay): string =>
  new Date(at).toLocaleDateString(spoken().locale, { day: 'numeric', month: 'short', timeZone: 'UTC' });

export function Engagement(): ReactNode {
  const api = useApi(ModerationApi);
  const summary = useLoad('', () => api.engagement());
  if (!summary.data) return <Pending source={summary} />;
  const { days, active_week, active_month } = summary.data;
  return (
    <>
      {SERIES.map((series) => {
        const sum = (count: number): number => days.slice(-count).reduce((total, day) => total + day[series], 0);
        const [week, month] = series === 'active_users' ? [active_week, active_month] : [sum(7), sum(30)];
        return <Chart key={series} series={series} days={days} totals={t('engagement.totals', { today: sum(1), week, month })} />;
      })}
      <p className="text-xs text-ink-2">{t('engagement.text')}</p>
      <details className="engagement-table text-sm">
        <summary>{t('engagement.table')}</summary>
        <table>
          <thead>
            <tr>
              <th scope="col">{t('engagement.day')}</th>
              {SERIES.map((series) => (
                <th key={series} scope="col">
                  {t(series)}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {days.toReversed().map((day) => (
              <tr key={day.at}>
                <th scope="row">{dateOf(day)}</th>
                {SERIES.map((series) => (
                  <td key={series}>{numberOf(day[series])}</td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </details>
    </>
  );
}

/** The bars are hidden from screen readers, which get the totals and the table. */
function Chart({ series, days, totals }: { series: (typeof SERIES)[number]; days: EngagementDay[]; totals: string }): ReactNode {
  const top = Math.max(1, ...days.map((day) => day[series]));
  return (
    <section aria-label={t(series)} className="rounded-xl border border-line bg-raised p-4">
      <div className="flex flex-wrap items-baseline justify-between gap-x-2">
        <h2 className="font-semibold">{t(series)}</h2>
        <p className="text-sm text-ink-2">{totals}</p>
      </div>
      <div aria-hidden="true" className="mt-1 text-xs text-ink-2">
        {numberOf(top)}
        <div className="engagement-bars">
          {days.map((day) => (
            <div key={day.at} title={`${dateOf(day)}: ${numberOf(day[series])}`}>
              <div style={{ height: `${(day[series] / top) * 100}%` }} />
            </div>
          ))}
        </div>
        <div className="mt-1 flex justify-between">
          {[0, days.length >> 1, -1].map((index) => (
            <span key={index}>{dateOf(days.at(index)!)}</span>
          ))}
        </div>
      </div>
    </section>
  );
}
