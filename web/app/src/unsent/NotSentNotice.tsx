// Reports the failed messages that the open page does not show, one at a time, until the user has dealt with them.

import type { ReactNode } from 'react';
import { Link, useRoute } from 'wouter';
import { Icon } from '../components/Icon';
import { usePlain } from '../markdown/usePlain';
import { copyText } from '../model/clipboard';
import { fromWire } from '../model/compose';
import { roomLabel } from '../model/names';
import { getApp, toast, useApp } from '../model/state';
import { useEngine } from '../model/use';
import { usePanel } from '../room/usePanel';
import { say } from '../words';
import { t } from '../words/features/unsent';
import { useListedRange } from './listedRange';
import { isShownIn, type UnsentMessage } from './messages';
import { useUnsent } from './useUnsent';

const BUTTON = 'btn btn-quiet min-h-8 shrink-0 px-2.5 text-xs pointer-coarse:min-h-11';

export function NotSentNotice(): ReactNode {
  const [, route] = useRoute('/r/:room/:seq?');
  const open = useApp(({ rooms }) => rooms[route?.room ?? '']?.state.room);
  const { root: openRoot } = usePanel();
  const range = useListedRange((state) => state.range);
  const unsent = useUnsent().filter((message) => message.failed);
  // The log changes with every message, and is needed only after a failure.
  const log = useApp(({ rooms }) => (unsent.length > 0 ? rooms[open ?? '']?.log : undefined));
  const failed = unsent.filter((message) => !(log && message.room === open && isShownIn(message, { log, range, openRoot })));
  const [first] = failed;
  return first && <Notice message={first} count={failed.length} isOpen={first.room === open && !first.root && !first.target} />;
}

function Notice({ message, count, isOpen }: { message: UnsentMessage; count: number; isOpen: boolean }): ReactNode {
  const { room, root, target, text, cmid } = message;
  const engine = useEngine();
  const place = useApp((state) => roomLabel(state, room));
  const line = usePlain({ text, imported: false });
  const remove = (): void => void engine.client.outbox.withdraw(cmid);
  const copy = (): void =>
    void copyText(fromWire(text, getApp().people).text).then(
      () => toast(say('message.textCopied')),
      () => toast(say('message.copyFailed')),
    );
  return (
    <section
      aria-label={t('title')}
      className="flex shrink-0 items-center gap-2 border-b border-danger/40 bg-raised py-1.5 ps-4 pe-2 text-sm"
    >
      <Icon name="alert" size={18} className="text-danger" />
      <p role="alert" className="flex min-w-0 flex-1 flex-col gap-x-2 md:flex-row">
        <b className="shrink-0 font-semibold text-danger">{t('notSent', { count })}</b>{' '}
        <span className="truncate text-ink-2">
          {place && <bdi className="font-medium">{place}</bdi>}
          {place && ': '}
          <bdi>{line}</bdi>
        </span>
      </p>
      {place && !isOpen ? (
        <Link href={`/r/${room}${target ? `/${target}` : root ? `?thread=${root}` : ''}`} className={BUTTON}>
          {t('open')}
        </Link>
      ) : (
        <button type="button" className={BUTTON} onClick={copy}>
          {t('copy')}
        </button>
      )}
      <button type="button" className={BUTTON} onClick={remove}>
        {say('delete')}
      </button>
    </section>
  );
}
