// The element's live chat. It is a script of its own, without the member's client.

import { LiveChat } from '@hubbub/sdk/ui';
import { RoomViewer } from '@hubbub/sdk/viewer';
import { optionalSignIn } from './token';
import { createView, type Source, type View } from './view';

const MESSAGES_MAX = 150;

export function mount(shadow: ShadowRoot, attributes: Source): View {
  const { url, room, name, workspace, wait, tokenUrl, viewerToken: token, getViewerToken, onError } = attributes;
  if (!room === !name) throw new TypeError('<hubbub-chat> needs either a `name` or a `room`');
  const restart = (): void => {
    viewer.stop();
    viewer.start();
  };
  const signIn = tokenUrl ? optionalSignIn(tokenUrl, restart, onError) : undefined;
  const getToken = signIn?.getToken;
  const source = { url, room, name, workspace, wait, token, getToken, getViewerToken };
  const viewer = new RoomViewer({ ...source, reactions: 'totals', maxMessages: MESSAGES_MAX, skipAhead: true });
  viewer.on('error', onError);
  const view = createView(shadow, (props) => <LiveChat viewer={viewer} {...props} />, signIn?.cancel);
  return { ...view, retry: () => viewer.start() };
}
