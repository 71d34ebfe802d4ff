// Registers attachments, uploads, pictures and custom emoji.

import type { Feature } from '../room/extensions';
import { optional } from '../shell/lazy';
import { say } from '../words';
import { checkFiles } from './checkFiles';
import { AttachMenu, Attachments, CustomEmojiGrid, EmojiText, FilesPanel, PendingUploads, Picture, UploadTray, Viewer } from './slots';
import { isFallbackText, isStaged, useFiles } from './store';

export const files: Feature = {
  slots: {
    composerTray: UploadTray,
    pendingUploads: PendingUploads,
    longText: optional(() => import('./LongTextOffer')),
    composerButton: (props) => (
      <AttachMenu key={props.composer} {...props}>
        <span className="icon-btn" />
      </AttachMenu>
    ),
    emojiPicker: CustomEmojiGrid,
    overRoom: () => <Viewer />,
  },
  wrappers: { picture: Picture, emojiText: EmojiText },
  messagePart: { when: (message) => Boolean(message.attachments?.length), hidesText: isFallbackText, Component: Attachments },
  panel: { name: 'files', icon: 'folder', label: () => say('files'), group: 'content', Component: FilesPanel },
  composer: {
    useHasFiles: (composer) => useFiles(({ uploads }) => uploads.some((upload) => isStaged(upload, composer))),
    sendWithFiles: (room, message, composer) => useFiles.getState().outbox!.sendGroup(room, message, composer),
    useCustomEmoji: () => useFiles(({ emoji }) => emoji),
  },
  beforeSend: checkFiles,
};
