// The formatting toolbar of the composer and the document editor.

import { Toolbar } from 'radix-ui';
import type { ReactNode } from 'react';
import { say, spoken } from '../words';
import { t } from '../words/features/keys';
import { Glyph } from './FormatGlyph';
import { FORMAT_KEYS, shortcutLabel } from './formatKeys';
import type { FormatName } from './formats';

export function FormatButtons({ className, onApply }: { className: string; onApply: (name: FormatName) => void }): ReactNode {
  return (
    <Toolbar.Root aria-label={say('composer.formatting')} dir={spoken().direction} className={`flex ${className}`}>
      {FORMAT_KEYS.map(({ name, key, shift }) => (
        <Toolbar.Button
          key={name}
          className="icon-btn max-[25rem]:last:hidden max-[22rem]:nth-3:hidden shrink"
          aria-label={t(name)}
          title={`${t(name)} (${shortcutLabel(key, shift)})`}
          onMouseDown={(event) => event.preventDefault()}
          onClick={() => onApply(name)}
        >
          <Glyph name={name} />
        </Toolbar.Button>
      ))}
    </Toolbar.Root>
  );
}
