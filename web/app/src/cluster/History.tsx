// The last hour's load as charts.

import type { LoadSample } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { formatSize } from '../files/format';
import { clockOf } from '../model/times';
import { numberOf } from '../words';
import { t } from '../words/features/cluster';
import { formatDelay } from './format';
import { linesOf, MEASURES, STEP_MS } from './series';

/** The time axis grows from this to an hour as samples arrive. */
const SPAN_MIN_MS = 300_000;

const CHARTS = [
  { name: 'connections', format: numberOf },
  { name: 'messages', format: numberOf },
  { name: 'latency', format: formatDelay },
  { name: 'cpu', format: (cores: number) => numberOf(Math.round(cores * 100) / 100) },
  { name: 'memory', format: formatSize },
] as const;

export function History({ samples }: { samples: LoadSample[] }): ReactNode {
  return (
    <section aria-label={t('history')}>
      <h2>{t('history')}</h2>
      {samples.length === 0 ? (
        <p className="cluster-card text-sm text-ink-2">{t('history.none')}</p>
      ) : (
        <div className="cluster-charts">
          {CHARTS.map((chart) => (
            <Chart key={chart.name} {...chart} samples={samples} />
          ))}
        </div>
      )}
    </section>
  );
}

/** Screen readers get the latest value and the peak instead of the drawing. `samples` must not be empty. */
function Chart({ name, format, samples }: (typeof CHARTS)[number] & { samples: LoadSample[] }): ReactNode {
  const lines = linesOf(samples, MEASURES[name]);
  const [points, last] = [lines.flat(), samples.at(-1)!];
  const [latest, peak] = [MEASURES[name](last), points.toSorted((a, b) => a.value - b.value).at(-1)];
  const from = Math.min(samples[0]!.at - STEP_MS, last.at - SPAN_MIN_MS);
  const x = (at: number): number => (at - from) / STEP_MS;
  const y = (value: number): number => 100 - (100 * value) / (peak?.value || 1);
  return (
    <figure aria-label={t(name)} className="cluster-card text-xs text-ink-2">
      <figcaption>
        <h3 className="text-sm">{t(name)}</h3>
        <p className="text-lg font-semibold text-ink">{latest === undefined ? '–' : format(latest)}</p>
        <p>{peak ? t('peak', { value: format(peak.value), time: clockOf(peak.at) }) : t('noData')}</p>
      </figcaption>
      <div aria-hidden="true" dir="ltr">
        <svg viewBox={`0 0 ${x(last.at)} 100`} preserveAspectRatio="none">
          {lines.map((line) => {
            // A sample covers the step before its time.
            const start = x(line[0]!.at - STEP_MS);
            const path = `M${start} ${y(line[0]!.value)}L${line.map(({ at, value }) => `${x(at)} ${y(value)}`).join('L')}`;
            return (
              <g key={line[0]!.at}>
                <path className="cluster-area" d={`${path}V100H${start}Z`} />
                <path className="cluster-line" d={path} />
              </g>
            );
          })}
          {points.map(({ at, value }) => (
            <rect key={at} x={x(at) - 1} width={1} height={100}>
              <title>{`${clockOf(at)}: ${format(value)}`}</title>
            </rect>
          ))}
        </svg>
        <div className="mt-1 flex justify-between">
          <bdi>{clockOf(from)}</bdi>
          <bdi>{clockOf(last.at)}</bdi>
        </div>
      </div>
    </figure>
  );
}
