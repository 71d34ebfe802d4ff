// The contract between the element and the script of a view, and what the views share.
// During an upgrade the two can come from different releases, so only add to these types.

import type { CommonProps } from '@hubbub/sdk/ui';
import css from '@hubbub/sdk/ui.css?inline';
import type { ReactElement } from 'react';
import { createRoot } from 'react-dom/client';

/** The attributes that a connection is made with. */
export interface Source {
  url: string[];
  view: string;
  room?: string;
  name?: string;
  workspace?: string;
  wait?: boolean;
  tokenUrl?: string;
  viewerToken?: string;
  /** Returns the current value of `viewerToken`, which the page may replace. */
  getViewerToken?: () => string;
  onError: (error: Error) => void;
  onUnread?: (count: number) => void;
}

export interface ViewProps extends CommonProps {
  title?: string;
  openRoom?: string;
  moderator: boolean;
}

export interface View {
  render(props: ViewProps): void;
  unmount(): void;
  /** Connects again if the view has stopped. A view that has this method renews its viewer token by itself. */
  retry?(): void;
}

const styles = new CSSStyleSheet();
styles.replaceSync(`${css} div.hubbub { height: 100% }`);

/** Renders into the element's shadow root. */
export function createView(shadow: ShadowRoot, content: (props: ViewProps) => ReactElement, onUnmount?: () => void): View {
  const hostStyles = [...shadow.adoptedStyleSheets];
  const root = createRoot(shadow);
  shadow.adoptedStyleSheets = [styles, ...hostStyles];
  return {
    render: (props) => root.render(content(props)),
    unmount() {
      onUnmount?.();
      root.unmount();
      shadow.adoptedStyleSheets = hostStyles;
    },
  };
}
