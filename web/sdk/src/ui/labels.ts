// Every text that the components show.

import { LIMITS } from '../generated/types';

const ENGLISH = {
  inbox: 'Inbox',
  inboxEmpty: 'No conversations yet',
  inboxFailed: 'The inbox could not be loaded.',
  olderConversations: 'Show older conversations',
  selectConversation: 'Select a conversation',
  unread: (count: number): string => `${count}${count < LIMITS.UNREAD_MAX ? '' : ' or more'} unread`,
  back: 'Back to inbox',
  views: 'Views',
  allConversations: 'All',
  hiddenConversations: 'Hidden',
  hideConversation: 'Hide',
  unhideConversation: 'Unhide',
  unsent: (count: number): string => (count > 1 ? `${count} messages were not sent` : '1 message was not sent'),
  open: 'Open',

  conversation: 'Conversation',
  conversationFailed: 'The conversation could not be loaded.',
  messages: 'Messages',
  noMessages: 'No messages yet',
  loading: 'Loading…',
  olderMessages: 'Show earlier messages',
  latestMessages: 'Jump to latest',
  you: 'You',
  someone: 'Someone',
  system: 'System',
  online: (name: string): string => `${name} is online`,
  typing: (name: string, count: number): string => (count > 1 ? `${count} people are typing…` : `${name} is typing…`),
  connecting: 'Connecting…',
  disconnected: 'Disconnected. Reload the page to continue.',

  liveChat: 'Live chat',
  watching: (count: string): string => `${count} watching`,
  pause: 'Pause',
  resume: 'Resume',
  paused: 'The chat is paused.',
  closed: 'This chat is closed.',
  waiting: 'Waiting for the chat to open…',
  pinned: 'Pinned',
  floatingReactions: 'Live reactions',
  sendFloating: (emoji: string): string => `Send ${emoji} to everyone`,

  message: 'Message',
  placeholder: 'Write a message',
  send: 'Send',
  attach: 'Attach files',
  removeFile: (name: string): string => `Remove ${name}`,
  tooManyFiles: (max: number): string => `A message can have ${max} files.`,
  overBudget: 'Not sent: the chat is busy.',
  slowMode: 'Not sent: slow mode is on.',
  retryIn: (seconds: number): string => `Try again in ${seconds} s`,
  archived: 'This conversation is archived.',
  banned: 'You are banned from this chat.',
  timedOut: 'A moderator has stopped you from writing for a while.',
  blocked: 'You have blocked this user.',
  announcementOnly: 'Only moderators can write here.',
  readOnly: 'You cannot write in this conversation.',
  encrypted: 'This conversation is end-to-end encrypted, and cannot be used here.',

  sending: 'Sending…',
  edited: 'Edited',
  interrupted: 'This answer was interrupted.',
  earlierMessage: 'An earlier message',
  fileGone: 'No longer available',
  showSpoiler: 'Show spoiler',
  table: 'Table',
  task: 'Task',
  code: 'Code',

  actions: 'Message actions',
  reactWith: (emoji: string): string => `React with ${emoji}`,
  edit: 'Edit',
  editMessage: 'Edit message',
  save: 'Save',
  cancel: 'Cancel',
  delete: 'Delete',
  confirmDelete: 'Delete for everyone',
  retry: 'Retry',
  discard: 'Discard',
  report: 'Report',
  reportReason: 'Report as',
  spam: 'Spam',
  harassment: 'Harassment',
  inappropriate: 'Inappropriate',
  other: 'Other',
  reported: 'Reported to the moderators.',
  block: 'Block',
  blockEffect: 'Blocked users cannot message you directly, and their messages are hidden.',
  confirmBlock: 'Block user',
  unblock: 'Unblock',
  blockedMessage: 'Message from a blocked user',
  showBlocked: 'Show',
  clicked: (label: string): string => `Sent: ${label}`,

  /** The server's messages are in English. To translate them, switch on `code`. */
  notSent: (error: { code?: string; message: string }): string => `Not sent: ${error.message}`,
  failed: (error: { code?: string; message: string }): string => `Failed: ${error.message}`,
};

/** Keys that were added after `Labels` was released. They are optional, so that a complete translation still compiles. */
type AddedLabel = 'unsent' | 'open';

/** The texts of the components. A function takes the values that its text contains. An omitted text is shown in English. */
export type Labels = Omit<typeof ENGLISH, AddedLabel> & Partial<Pick<typeof ENGLISH, AddedLabel>>;

/** The English texts. */
export const DEFAULT_LABELS: Required<Labels> = ENGLISH;
