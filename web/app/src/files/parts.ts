// What files add to every signed-in page. `media.ts` has the rest.

export { AttachMenu } from './AttachMenu';
export { CustomEmojiGrid, EmojiText } from './CustomEmoji';
export { FilesLayer } from './FilesLayer';
export { Picture } from './Picture';
export { requireFiles } from './requireFiles';
export { PendingUploads, UploadTray } from './UploadCards';
import './files.css';
