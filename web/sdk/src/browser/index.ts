// `@hubbub/sdk/browser`: what the components and the web client share, for pages with their own interface. It needs no framework.

export { profileCache, type LookupCache } from '../lookup-cache';
export { pictureCache } from '../picture-cache';
export { reportAttention, watchAttention } from './attention';
export { Drafts, editKey } from './drafts';
export { acceptFiles } from './dropped-files';
export { BrowserOutbox, eraseUnsent } from './outbox-store';
export { isPageSeen, isSeen, watchSeen } from './seen';
export { enterSendsByDefault, isSendKey } from './send-key';
export { UserStorage } from './user-storage';
