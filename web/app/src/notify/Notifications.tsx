// Runs notifications while the chat is open, and offers to turn them on once a mention or direct message is waiting.

import { NotificationsApi } from '@hubbub/sdk';
import { reportAttention } from '@hubbub/sdk/browser';
import { useEffect, useState, type ReactNode } from 'react';
import { useLocation } from 'wouter';
import { useApi } from '../model/api';
import { useEngine, useMarks } from '../model/use';
import { optional } from '../shell/lazy';
import { isUndecided, usePush } from './browserPush';
import { syncKeywordMatches } from './keywordMatches';
import { startSync } from './sync';
import { useAlerts } from './useAlerts';

const Offer = optional(() => import('./Offer'));

export function Notifications(): ReactNode {
  const engine = useEngine();
  const { client } = engine;
  const api = useApi(NotificationsApi);
  const [, go] = useLocation();
  const hasDevices = usePush(({ devices }) => devices > 0);

  useAlerts();
  useEffect(() => startSync(client, api), [client, api]);
  useEffect(() => syncKeywordMatches(engine, api), [engine, api]);
  useEffect(() => (hasDevices ? reportAttention(client) : undefined), [client, hasDevices]);
  useEffect(() => {
    const open = ({ data }: MessageEvent<{ open?: string }>): void => {
      if (data.open) go(data.open);
    };
    navigator.serviceWorker?.addEventListener('message', open);
    return () => navigator.serviceWorker?.removeEventListener('message', open);
  }, [go]);
  return null;
}

export function NotificationOffer(): ReactNode {
  const { mentions } = useMarks();
  const [offered, setOffered] = useState(false);
  if (!offered && mentions > 0 && isUndecided()) setOffered(true);
  return offered && <Offer />;
}
