// Errors as sentences that a person can use: by their code. A code that this page does not know keeps the node's own sentence.

import { say, spoken, type Key } from '.';
import { denialOf, type Refusal } from './denials';

/** Messages by error code, for an action that knows the cause better than the general message does. */
export type Causes = Readonly<Record<string, string>>;

export const codeOf = (error: unknown): string => (error as { code?: string } | undefined)?.code ?? '';

export function sentence(error: unknown, causes: Causes = {}): string {
  const { code, message, reason } = error as Refusal;
  const cause = denialOf(error as Refusal) || causes[codeOf(error)];
  if (cause) return cause;
  const detail = message ? `${message[0]!.toUpperCase()}${message.slice(1)}${/[.!?…]$/.test(message) ? '' : '.'}` : say('error');
  if (code === 'bad_request') return say('error.bad_request', { detail });
  if (reason === 'upgrade_pending') return say('error.upgrade');
  const key = `error.${code ?? ''}`;
  return isSaid(key) ? say(key) : detail;
}

/** For a refused post or edit, whose message is shown if its reason has no translation, such as that of the operator's before-send hook. */
export const refusal = (error: Refusal & { message: string }): string => sentence(error, error.reason ? { forbidden: error.message } : {});

type Said = Exclude<Extract<Key, `error.${string}`>, 'error.bad_request'>;
const isSaid = (key: string): key is Said => Object.hasOwn(spoken().phrases, key);
