// The boundaries of the parts whose failure needs more than a line: panes and dialogs.

import type { ReactNode } from 'react';
import { Boundary } from '../shell/Boundary';
import { say } from '../words';
import { Dialog } from './Dialog';

/** `exit` leads out of a pane that fills a phone's screen. */
export function PaneBoundary({ resetKey, exit, children }: { resetKey?: unknown; exit?: ReactNode; children: ReactNode }): ReactNode {
  const frame = (notice: ReactNode): ReactNode => (
    <div className="flex h-full min-h-0 flex-1 flex-col items-center justify-center gap-1 p-6 text-center *:flex-col">
      <h2 className="text-lg font-semibold">{say('broken.title')}</h2>
      {notice}
      {exit}
    </div>
  );
  return (
    <Boundary frame={frame} resetKey={resetKey}>
      {children}
    </Boundary>
  );
}

/** For whatever opens over the page and has no frame of its own until it has loaded. */
export function DialogBoundary({ onClose, children }: { onClose: () => void; children: ReactNode }): ReactNode {
  const frame = (notice: ReactNode): ReactNode => (
    <Dialog title={say('broken.title')} onClose={onClose}>
      <div className="-m-2">{notice}</div>
    </Dialog>
  );
  return <Boundary frame={frame}>{children}</Boundary>;
}
