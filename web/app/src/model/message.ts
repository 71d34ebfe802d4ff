// What a message says now. Pure.

import { messageOf, type Event, type Marks } from '@hubbub/sdk';

/** `imported` text uses Slack's markup. An edit replaces it with typed text. */
export interface Content {
  text: string;
  imported: boolean;
}

export function contentOf(event: Event | null, marks: Marks): Content {
  const message = event && !marks.deleted ? messageOf(event) : null;
  const edit = message && marks.edits.at(-1);
  return { text: edit?.text ?? message?.text ?? '', imported: message?.origin != null && !message.converted && !edit };
}
