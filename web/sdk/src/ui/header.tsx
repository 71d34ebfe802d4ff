// The bar at the top of each component.

import type { ReactElement, ReactNode } from 'react';
import { IconButton } from './icon-button';
import { useSettings } from './root';

/** The props of the `Header` part. */
export interface HeaderProps {
  /** What the header belongs to. */
  of: 'inbox' | 'conversation' | 'live';
  /** The heading. */
  title: string;
  /** A line below the heading: the connection's state, the peer's presence or the number of viewers. */
  detail?: ReactNode;
  /** Returns to the inbox. The default button for it appears only where the list is hidden. */
  onBack?: () => void;
  /** Controls at the end of the bar. */
  children?: ReactNode;
}

/** Shows a title, a line of detail and controls. */
export function Header({ title, detail, onBack, children }: HeaderProps): ReactElement {
  const { labels } = useSettings();
  return (
    <div className="hubbub-header">
      {onBack && <IconButton className="hubbub-back" icon="back" label={labels.back} onClick={onBack} />}
      <div>
        <h2>
          <bdi>{title}</bdi>
        </h2>
        {detail}
      </div>
      {children}
    </div>
  );
}
