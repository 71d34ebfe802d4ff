// A message as one line of text, updated when names and emoji arrive.

import { mentioned } from '@hubbub/sdk';
import { useEffect, useMemo } from 'react';
import { personName } from '../model/names';
import { useApp } from '../model/state';
import { useEngine } from '../model/use';
import { say } from '../words';
import { expand, mayHaveShortcode, useShortcodes } from './emoji';
import { plain } from '@hubbub/sdk/markdown';

export function usePlain({ text, imported }: { text: string; imported: boolean }): string {
  const engine = useEngine();
  const people = useApp((state) => (text.includes('<@') ? state.people : null));
  const table = useShortcodes(mayHaveShortcode(text));
  useEffect(() => engine.people.want(mentioned(text)), [engine, text]);
  return useMemo(
    () =>
      plain(text, (id) => personName(people ?? {}, id), {
        imported,
        spoiler: say('spoiler.hidden'),
        emoji: (shortcodes) => expand(shortcodes, table),
      }),
    [text, imported, people, table],
  );
}
