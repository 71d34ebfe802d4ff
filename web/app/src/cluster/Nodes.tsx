// The nodes with their health, and the features that their configuration turns off.

import type { ClusterNode } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { Badge } from '../components/List';
import { formatSize } from '../files/format';
import { listOf, numberOf } from '../words';
import { t } from '../words/features/cluster';
import { nameOf } from './format';
import { limitationsOf, type Share } from './status';

const nodeName = (id: number): string => t('node', { id: String(id) });

export function Nodes({ shares, leader }: { shares: Share[]; leader?: number }): ReactNode {
  return (
    <section aria-label={t('nodes')}>
      <h2>{t('nodes')}</h2>
      <ul className="cluster-grid">
        {shares.map((share) => (
          <NodeCard key={share.node.node} share={share} isLeader={shares.length > 1 && share.node.node === leader} />
        ))}
      </ul>
    </section>
  );
}

function NodeCard({ share: { node, colour, slots, moving }, isLeader }: { share: Share; isLeader: boolean }): ReactNode {
  const { state, health } = node;
  return (
    <li className="cluster-card text-sm">
      <div className="flex flex-wrap items-center gap-1.5">
        <span className="cluster-dot" style={{ background: colour }} />
        <h3 className="font-semibold">{nodeName(node.node)}</h3>
        <Badge warning={state === 'down'}>{nameOf('state', state)}</Badge>
        {isLeader && <Badge>{t('leader')}</Badge>}
        {state !== 'down' && !health?.ready && <Badge warning>{t(health ? 'notReady' : 'noResponse')}</Badge>}
      </div>
      <p className="mt-1 text-xs wrap-anywhere text-ink-2">
        <bdi>{[node.address, node.zone, node.release].filter(Boolean).join(' · ')}</bdi>
      </p>
      <dl>
        <Fact name={t('slots')} value={slots} />
        <Fact name={t('moving')} value={moving || undefined} />
        <Fact name={t('connections')} value={health?.connections} />
        <Fact name={t('memory')} value={health?.memory_bytes} format={formatSize} />
        <Fact name={t('diskFree')} value={health?.disk_free_bytes} format={formatSize} />
      </dl>
      {health?.problems.map((problem) => (
        <div key={problem} className="mt-2 rounded-lg bg-loud-soft px-3 py-2 text-loud">
          <Finding text={problem} />
        </div>
      ))}
    </li>
  );
}

function Fact({ name, value, format = numberOf }: { name: string; value?: number; format?: (value: number) => string }): ReactNode {
  if (value === undefined) return null;
  return (
    <>
      <dt>{name}</dt>
      <dd>{format(value)}</dd>
    </>
  );
}

/** `text` is `name: description`. The server writes the description in English, with settings and commands in backticks. */
function Finding({ text }: { text: string }): ReactNode {
  const [name = '', ...description] = text.split(': ');
  const parts = description.join(': ').split('`');
  return (
    <>
      <b className="font-semibold">{nameOf('name', name)}</b>
      <p lang="en" dir="ltr" className="wrap-anywhere">
        {parts.map((part, index) => (index % 2 ? <code key={index}>{part}</code> : part))}
      </p>
    </>
  );
}

export function Limitations({ nodes }: { nodes: ClusterNode[] }): ReactNode {
  const limitations = limitationsOf(nodes);
  const responding = nodes.filter(({ health }) => health).length;
  if (limitations.size === 0) return null;
  return (
    <section aria-label={t('limitations')}>
      <h2>{t('limitations')}</h2>
      <ul className="cluster-card space-y-3 text-sm">
        {Array.from(limitations, ([text, ids]) => (
          <li key={text}>
            <Finding text={text} />
            {ids.length < responding && <p className="text-ink-2">{listOf(ids.map(nodeName))}</p>}
          </li>
        ))}
      </ul>
    </section>
  );
}
