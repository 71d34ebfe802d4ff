// Turns an error into a sentence for the user, by its reason or else by its code.

import { say, spoken, type Key } from '.';
import { denialOf, type Refusal } from './denials';

/** Messages by error code, for an action that knows the cause better than the general message does. */
export type Causes = Readonly<Record<string, string>>;

export const codeOf = (error: unknown): string => (error as { code?: string } | undefined)?.code ?? '';

/** The server names a request's fields and its own settings in backticks. Such a message is meant for developers. */
const namesField = (message: string): boolean => message.includes('`');

/** The error's own message as a sentence, unless it is unfit for users. */
export function detailOf({ code, message }: Refusal): string | undefined {
  if (!message || (code && namesField(message))) return undefined;
  return `${message[0]!.toUpperCase()}${message.slice(1)}${/[.!?…؟]$/.test(message) ? '' : '.'}`;
}

export function sentence(error: unknown, causes: Causes = {}): string {
  const { code, reason } = error as Refusal;
  const cause = denialOf(error as Refusal) || causes[codeOf(error)];
  if (cause) return cause;
  const detail = detailOf(error as Refusal);
  // The server writes only English.
  if (code === 'bad_request' && detail && spoken().language === 'en') return detail;
  if (reason === 'upgrade_pending') return say('error.upgrade');
  const key = `error.${code ?? ''}`;
  return isSaid(key) ? say(key) : (detail ?? say('error'));
}

/** For a refused post or edit, whose message is shown if its reason has no translation, such as that of the operator's before-send hook. */
export const refusal = (error: Refusal & { message: string }): string => sentence(error, error.reason ? { forbidden: error.message } : {});

type Said = Extract<Key, `error.${string}`>;
const isSaid = (key: string): key is Said => Object.hasOwn(spoken().phrases, key);
