// The text of a message that has files and no caption.

/** The file names, which the server stores as the text of a message without a caption. An edit to this text removes a caption. */
export const fallbackText = (attachments: readonly { name: string }[]): string =>
  attachments.map(({ name }) => name.replace(/[<>]/g, '')).join('\n');
