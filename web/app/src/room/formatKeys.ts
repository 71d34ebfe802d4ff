// The keyboard shortcuts for formatting.

import { say } from '../words';
import type { FormatName } from './formats';

export const FORMAT_KEYS: readonly { name: FormatName; key: string; shift: boolean }[] = [
  { name: 'bold', key: 'B', shift: false },
  { name: 'italic', key: 'I', shift: false },
  { name: 'strike', key: 'X', shift: true },
  { name: 'code', key: 'E', shift: false },
  { name: 'link', key: 'U', shift: true },
  { name: 'numbers', key: '7', shift: true },
  { name: 'bullets', key: '8', shift: true },
  { name: 'quote', key: '9', shift: true },
];

/** On Apple systems, Ctrl+B and Ctrl+E move the caret. */
const usesCommand = (): boolean => /Mac|iP/.test(navigator.platform);

export const shortcutLabel = (key: string, shift: boolean): string =>
  [usesCommand() ? '⌘' : say('key.ctrl'), shift && say('key.shift'), key].filter(Boolean).join(' ');

export function formatFor(event: KeyboardEvent): FormatName | undefined {
  if (event.isComposing || event.altKey || !(usesCommand() ? event.metaKey : event.ctrlKey)) return undefined;
  // Shifted digits and non-Latin layouts are matched by the key's position.
  const pressed = /^[a-z]$/i.test(event.key) ? event.key.toUpperCase() : event.code.replace(/^(Key|Digit)/, '');
  return FORMAT_KEYS.find(({ key, shift }) => key === pressed && shift === event.shiftKey)?.name;
}
