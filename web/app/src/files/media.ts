// Shows, plays and records files. It loads when the first one is on screen.

export { Attachments } from './Attachments';
export { FilesTabs } from './folder/FilesTabs';
export { Recorder } from './Recorder';
export { StickerPicker } from './StickerPicker';
export { stickerFile } from './stickers';
export { Viewer } from './Viewer';
export { VoicePlayer } from './VoicePlayer';
import './files.css';
