// Confines a failed download or render to one part of the page, and offers to try again.

import { Component, useEffect, type ReactNode } from 'react';
import { useApp } from '../model/state';
import { applyUpdate } from '../model/update';
import { say } from '../words';
import { LoadError } from './lazy';
import { useRetries } from './retries';

interface BoundaryProps {
  children?: ReactNode;
  /** Draws what surrounds the notice. By default it is a line in place of the children. */
  frame?: (notice: ReactNode) => ReactNode;
  /** The failure is cleared when this changes. Unlike a `key`, it does not remount working children. */
  resetKey?: unknown;
}

interface BoundaryState {
  failure?: 'load' | 'render';
  resetKey?: unknown;
}

export class Boundary extends Component<BoundaryProps, BoundaryState> {
  override state: BoundaryState = {};

  static getDerivedStateFromError(error: unknown): BoundaryState {
    return { failure: error instanceof LoadError ? 'load' : 'render' };
  }

  static getDerivedStateFromProps({ resetKey }: BoundaryProps, state: BoundaryState): BoundaryState | null {
    return resetKey === state.resetKey ? null : { resetKey, failure: undefined };
  }

  private readonly retry = (): void => this.setState({ failure: undefined });

  override render(): ReactNode {
    const { children, frame } = this.props;
    if (!this.state.failure) return children;
    const notice = <Notice failure={this.state.failure} onRetry={this.retry} />;
    return frame ? frame(notice) : notice;
  }
}

/** Reloading is always offered: an upgrade removes the old chunks, and some browsers never repeat a failed import. */
function Notice({ failure, onRetry }: { failure: 'load' | 'render'; onRetry: () => void }): ReactNode {
  const outdated = useApp((state) => state.updateReady) && failure === 'load';
  useEffect(() => useRetries.subscribe(onRetry), [onRetry]);
  return (
    <div role="alert" data-failure={failure} className="flex flex-wrap items-center gap-2 p-2 text-sm text-ink-2">
      {say(outdated ? 'broken.outdated' : `broken.${failure}`)}
      <span className="flex gap-2">
        <button type="button" className="btn btn-quiet" onClick={onRetry}>
          {say('again')}
        </button>
        <button type="button" className="btn btn-quiet" onClick={() => void applyUpdate()}>
          {say('broken.reload')}
        </button>
      </span>
    </div>
  );
}
