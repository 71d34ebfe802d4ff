// A message's text, formatted.

import type { Nodes } from 'mdast';
import type { ReactElement, ReactNode } from 'react';
import { parse } from '../markdown/parse';
import type { UserId } from '../types';
import { renderMarkdown } from './markdown';
import { useRoomView, type DisplayedMessage } from './room';
import { useSettings } from './root';

/** The props of the `Text` part. */
export interface TextProps {
  /** Its `text` is a user's Markdown, so never insert it as HTML. */
  message: DisplayedMessage;
}

/** Renders a message's Markdown. */
export function Text({ message: { text, origin, converted, edited } }: TextProps): ReactElement {
  const { showSpoiler: spoiler, table, task, code } = useSettings().labels;
  const custom = (node: Nodes, children: () => ReactNode): ReactNode => {
    switch (node.type) {
      case 'link':
        return (
          <a href={node.url} title={node.url} target="_blank" rel="noopener noreferrer nofollow ugc">
            {children()}
          </a>
        );
      case 'code':
        return (
          <pre dir="ltr" tabIndex={0} role="group" aria-label={code}>
            <code>{node.value}</code>
          </pre>
        );
      case 'mention':
        return <Mention user={node.user} />;
      case 'channel':
        return <bdi className="mention">#{node.value}</bdi>;
      default:
        return undefined;
    }
  };
  const tree = parse(text, Boolean(origin) && !converted && !edited);
  return <div className="hubbub-text">{renderMarkdown(tree, { labels: { spoiler, table, task }, custom })}</div>;
}

function Mention({ user }: { user: UserId }): ReactElement {
  const { WithName } = useRoomView();
  const { someone } = useSettings().labels;
  return <WithName user={user}>{(name) => <bdi className="mention">@{name || someone}</bdi>}</WithName>;
}
