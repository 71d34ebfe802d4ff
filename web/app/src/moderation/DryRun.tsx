// Tests rules against the history that the user can read, with running totals.

import { ModerationApi, type DryRunResult, type ModerationRule, type ModerationScope } from '@hubbub/sdk';
import { useEffect, useRef, useState, type ReactNode } from 'react';
import { ErrorText, Notice } from '../components/Form';
import { useApi } from '../model/api';
import { visibleChannels } from '../model/channels';
import { getApp } from '../model/state';
import { useEngine } from '../model/use';
import { useBusy } from '../rooms/useBusy';
import { t } from '../words/features/moderation-admin';
import { SourceText } from './SourceText';

const EXAMPLES_MAX = 20;

export function DryRun({ scope, rules }: { scope: ModerationScope; rules: ModerationRule[] }): ReactNode {
  const { client } = useEngine();
  const api = useApi(ModerationApi);
  const [steps, setSteps] = useState<DryRunResult[] | null>(null);
  const { busy, error, run } = useBusy();
  const running = useRef(false);
  const stop = (): void => {
    running.current = false;
  };
  useEffect(() => stop, []);
  const start = async (): Promise<void> => {
    running.current = true;
    setSteps([]);
    const rooms = scope === 'server' ? Object.keys(getApp().rooms) : (await visibleChannels(client, scope)).map(({ room }) => room);
    for (const room of rooms) {
      for await (const step of api.dryRun(scope, { room, rules })) {
        setSteps((earlier) => [...(earlier ?? []), step]);
        if (!running.current) return;
      }
    }
  };
  const total = (field: 'scanned' | 'blocked' | 'flagged'): number => steps?.reduce((sum, step) => sum + step[field], 0) ?? 0;
  return (
    <div className="space-y-3 text-sm">
      <div className="flex flex-wrap items-center gap-3">
        <button type="button" className="btn btn-quiet" onClick={busy ? stop : () => void run(start)}>
          {t(busy ? 'test.stop' : 'test')}
        </button>
        <p className="min-w-40 flex-1 text-xs text-ink-2">{t('test.text')}</p>
      </div>
      <ErrorText>{error}</ErrorText>
      {steps && !error && (
        <Notice>{t('test.result', { scanned: total('scanned'), blocked: total('blocked'), flagged: total('flagged') })}</Notice>
      )}
      {steps
        ?.flatMap((step) => step.matches)
        .slice(0, EXAMPLES_MAX)
        .map(({ user, text }, index) => (
          <SourceText key={index} user={user} text={text} />
        ))}
    </div>
  );
}
