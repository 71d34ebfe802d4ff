// A document's formatted text.

import type { SharedDocument } from '@hubbub/sdk/documents';
import { useEffect, useState, type ReactNode } from 'react';
import { Text } from '../markdown/Text';
import { getApp } from '../model/state';
import { t } from '../words/features/documents';

/** Formatting a long document for every remote keystroke would block the page. */
const REFRESH_MS = 1_000;

export function Preview({ shared }: { shared: SharedDocument }): ReactNode {
  const [text, setText] = useState(() => shared.text.toJSON());
  useEffect(() => {
    const timer = setInterval(() => setText(shared.text.toJSON()), REFRESH_MS);
    return () => clearInterval(timer);
  }, [shared]);
  return (
    <section tabIndex={0} aria-label={t('preview')} className="document-preview min-h-0 flex-1 overflow-y-auto">
      <Text text={text} imported={false} me={getApp().me} />
    </section>
  );
}
