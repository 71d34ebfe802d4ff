// Keeps an edit from members who cannot read the edited message. If the members have changed since that message, the edit's content is
// encrypted once more, with a key from the message's plaintext.

import type { UserId } from '../types';
import type { Envelope } from './envelope';
import { wellFormedJson } from './json';
import { seal, toBase64, unseal, type SealingKey } from './seal';
import type { Content } from './types';

const DIGEST_BYTES = 12;
/** What a client shows that does not know the field `sealed`. */
const PLACEHOLDER: Content = { text: '🔒 Update the app to read this edit' };

const utf8 = (text: string): Uint8Array<ArrayBuffer> => new TextEncoder().encode(text);

const keyOf = ({ binding, secret = '', content }: Envelope): SealingKey => ({
  secret: utf8(JSON.stringify([binding, secret, content.text])),
  purpose: 'hubbub edit',
});

export async function digestOfMembers(users: UserId[]): Promise<string> {
  return toBase64(new Uint8Array(await crypto.subtle.digest('SHA-256', utf8([...users].sort().join())), 0, DIGEST_BYTES));
}

/** The fields of an edit's envelope. `members` is the digest of its recipients, and `original` is absent if that message is plaintext. */
export async function editFields(content: Content, members: string, original?: Envelope): Promise<Pick<Envelope, 'content' | 'sealed'>> {
  if (!original || original.members === members) return { content };
  return { content: PLACEHOLDER, sealed: await seal(keyOf(original), JSON.parse(wellFormedJson(content))) };
}

export const unsealEdit = (sealed: string, original: Envelope): Promise<unknown> => unseal(keyOf(original), sealed);
