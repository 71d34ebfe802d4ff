// Runs notifications while the chat is open, and offers to turn them on once a mention or direct message is waiting.

import { NotificationsApi } from '@hubbub/sdk';
import { reportAttention } from '@hubbub/sdk/browser';
import { useEffect, useState, type ReactNode } from 'react';
import { useLocation, useRoute, useSearchParams } from 'wouter';
import { syncLater } from '../later/sync';
import { useApi } from '../model/api';
import { threadKey } from '../model/threads';
import { useEngine, useMarks } from '../model/use';
import { optional } from '../shell/lazy';
import { publishViews } from './activeView';
import { isUndecided, usePush } from './browserPush';
import { syncKeywordMatches } from './keywordMatches';
import { startSync } from './sync';

const Offer = optional(() => import('./Offer'));

export function Notifications(): ReactNode {
  const engine = useEngine();
  const { client } = engine;
  const api = useApi(NotificationsApi);
  const [, go] = useLocation();
  const hasDevices = usePush(({ devices }) => devices > 0);
  const room = useRoute('/r/:room/:seq?')[1]?.room;
  const root = Number(useSearchParams()[0].get('thread'));

  useEffect(() => publishViews(room ? [room, threadKey(room, root)] : []), [room, root]);
  useEffect(() => syncLater(engine), [engine]);
  useEffect(() => startSync(engine, api), [engine, api]);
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
