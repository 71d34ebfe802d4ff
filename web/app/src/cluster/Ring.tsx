// The slots as a ring, grouped by the node that owns them.

import type { ReactNode } from 'react';
import { numberOf } from '../words';
import { t } from '../words/features/cluster';
import type { Share } from './status';

/** Labels on smaller parts of the ring would overlap. */
const LABELLED_SHARE_MIN = 1 / 32;

/** Hidden from screen readers, because the list of nodes has the same numbers. */
export function Ring({ shares, slots: total }: { shares: Share[]; slots: number }): ReactNode {
  const arc = (start: number, length: number) => ({
    pathLength: total,
    strokeDasharray: `${length} ${total}`,
    strokeDashoffset: -start,
  });
  return (
    <svg aria-hidden="true" viewBox="-100 -100 200 200" className="cluster-ring">
      {shares.map(({ node: { node }, colour, start, slots, moving }) => {
        const angle = (2 * Math.PI * (start + slots / 2)) / total;
        const gap = slots === total ? 0 : Math.min(total / 200, slots / 4);
        return (
          <g key={node}>
            <circle r={68} stroke={colour} strokeWidth={20} {...arc(start, slots - gap)} />
            <circle r={52} stroke="var(--ink)" strokeWidth={6} {...arc(start + slots - moving, moving)} />
            {slots < total && slots / total >= LABELLED_SHARE_MIN && (
              <text x={85 * Math.sin(angle)} y={-90 * Math.cos(angle)} textAnchor={angle < Math.PI ? 'start' : 'end'}>
                {node}
              </text>
            )}
          </g>
        );
      })}
      <text y={-8} className="cluster-total">
        {numberOf(total)}
      </text>
      <text y={16}>{t('slots')}</text>
    </svg>
  );
}
