// Stand-ins for the file components, which load after the first paint. Until then, or if loading fails, they show their children.

import type { ComponentProps, ComponentType, FC, PropsWithChildren } from 'react';
import { chunk } from '../shell/lazy';
import type * as Parts from './parts';

const parts = chunk(() => import('./parts'));

function slot<Name extends keyof typeof Parts>(name: Name): FC<PropsWithChildren<ComponentProps<(typeof Parts)[Name]>>> {
  return parts.optional((module) => module[name] as ComponentType<object>);
}

export const AttachMenu = slot('AttachMenu');
export const Attachments = slot('Attachments');
export const CustomEmojiGrid = slot('CustomEmojiGrid');
export const EmojiText = slot('EmojiText');
export const FilesLayer = slot('FilesLayer');
export const FilesPanel = slot('FilesPanel');
export const Picture = slot('Picture');
export const UploadTray = slot('UploadTray');
export const Viewer = slot('Viewer');
