// Asks before an action that is hard to undo, and shows why it failed.

import { useState, type ReactNode } from 'react';
import { useBusy } from '../rooms/useBusy';
import { say } from '../words';
import { Dialog } from './Dialog';
import { ErrorText } from './Form';

export interface Confirmation {
  title: string;
  text: string;
  action: string;
  danger?: boolean;
  onConfirm: () => Promise<unknown>;
}

/** Returns the dialog to render and a function that opens it. */
export function useConfirm(): [dialog: ReactNode, confirm: (confirmation: Confirmation) => void] {
  const [pending, setPending] = useState<Confirmation | null>(null);
  const dialog = pending && <Confirm {...pending} onClose={() => setPending(null)} />;
  return [dialog, setPending];
}

export function Confirm({ title, text, action, danger, onConfirm, onClose }: Confirmation & { onClose: () => void }): ReactNode {
  const { busy, error, run } = useBusy();
  return (
    <Dialog title={title} onClose={onClose}>
      <div className="space-y-4">
        <p className="text-sm text-ink-2">{text}</p>
        <ErrorText>{error}</ErrorText>
        <div className="flex flex-wrap justify-end gap-2">
          <button type="button" data-first className="btn btn-quiet" onClick={onClose}>
            {say('form.cancel')}
          </button>
          <button
            type="button"
            className={`btn ${danger ? 'bg-danger text-bg hover:opacity-90' : 'btn-accent'}`}
            disabled={busy}
            onClick={() =>
              void run(async () => {
                await onConfirm();
                onClose();
              })
            }
          >
            {action}
          </button>
        </div>
      </div>
    </Dialog>
  );
}
