// The threads of the open room: loads their reply counts, follows links into them, and shows the open one.

import { eventAt, lastOf, messageOf, ThreadsApi, watchThreads, type ThreadSummary } from '@hubbub/sdk';
import { useEffect, useEffectEvent, useMemo, useRef, type ReactNode } from 'react';
import { DialogBoundary } from '../components/boundaries';
import { useApi } from '../model/api';
import { useApp } from '../model/state';
import { threadKey, threadOnlyRoot, useThreads } from '../model/threads';
import { useEngine } from '../model/use';
import { openThread } from '../room/usePanel';
import type { Place } from '../room/usePosition';
import type { View } from '../room/useRoom';
import { menuChunk } from '../shell/lazy';

const ThreadPanel = menuChunk(() => import('./ThreadPanel')).lazy((module) => module.ThreadPanel);

/** Summaries are fetched for this many seqs at a time. */
const BLOCK = 1024;

export function RoomThreads({
  view,
  place,
  root,
  onClose,
}: {
  view: View;
  place: Place | null;
  root: number | null;
  onClose: () => void;
}): ReactNode {
  const jump = place?.align === 'center' ? place : null;
  useSummaries(view);
  const reveal = useEffectEvent((seq: number) => {
    const event = eventAt(view.room.log, seq);
    const linked = event && threadOnlyRoot(event);
    // A link to a reply is one step in the history, together with its thread.
    if (linked) openThread(linked, location.pathname.endsWith(`/${seq}`));
  });
  useEffect(() => {
    if (jump) reveal(jump.seq);
  }, [jump]);
  const target = jump && eventAt(view.room.log, jump.seq);
  const focus = target && messageOf(target)?.thread?.root === root ? target.seq : null;
  return (
    root !== null && (
      <DialogBoundary key={root} onClose={onClose}>
        <ThreadPanel view={view} root={root} focus={focus} onClose={onClose} />
      </DialogBoundary>
    )
  );
}

function store(room: string, fresh: ThreadSummary[]): void {
  const summaries = { ...useThreads.getState().summaries };
  for (const summary of fresh) {
    const key = threadKey(room, summary.root);
    if (summary.version > (summaries[key]?.version ?? 0)) summaries[key] = summary;
  }
  useThreads.setState({ summaries });
}

function useSummaries({ room: { state, log }, span }: View): void {
  const { client } = useEngine();
  const api = useApi(ThreadsApi);
  const id = state.room;
  const online = useApp((app) => app.greeted && app.connection === 'open');
  const requested = useRef(new Set<number>());
  const hasReplies = useMemo(() => span?.events.some((event) => event.body === 'erased' || messageOf(event)?.thread), [span]);
  // A span that reaches the head contains the replies to all its messages.
  const needed = online && span && (hasReplies || lastOf(span) < log.head);
  useEffect(() => watchThreads(client, { summary: (room, summary) => room === id && store(room, [summary]) }), [client, id]);
  useEffect(() => {
    // A reconnect may have missed a summary.
    if (!online) requested.current.clear();
    if (!needed) return;
    for (const block of new Set(span.events.map(({ seq }) => Math.floor((seq - 1) / BLOCK)))) {
      if (requested.current.has(block)) continue;
      requested.current.add(block);
      api.summaries(id, block * BLOCK + 1, (block + 1) * BLOCK).then(
        (summaries) => store(id, summaries),
        () => requested.current.delete(block),
      );
    }
  }, [api, id, needed, span, online]);
}
