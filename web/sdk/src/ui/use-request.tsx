// Runs a user's request, and shows its outcome where they made it.

import { useCallback, useState, type ReactNode } from 'react';
import { useSettings } from './root';

interface Request {
  busy: boolean;
  /** The failure, or the `done` text of a success. */
  outcome: ReactNode;
  run: (request: Promise<unknown>, done?: string) => void;
}

export function useRequest(): Request {
  const { labels } = useSettings();
  const [state, setState] = useState<{ busy?: boolean; done?: string; error?: Error }>({});
  const run = useCallback((request: Promise<unknown>, done?: string): void => {
    setState({ busy: true });
    request.then(
      () => setState({ done }),
      (error: Error) => setState({ error }),
    );
  }, []);
  const text = state.error ? labels.failed(state.error) : state.done;
  return {
    busy: Boolean(state.busy),
    outcome: text && (
      <p role="alert" className={state.error ? 'hubbub-note hubbub-error' : 'hubbub-note'}>
        {text}
      </p>
    ),
    run,
  };
}
