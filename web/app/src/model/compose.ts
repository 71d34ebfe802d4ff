// Between what a person sees in the composer and what is sent: `@Ann Lee` there, `<@user-id>` on the wire. Pure.

import { codeRanges } from '@hubbub/sdk';
import { personName } from './names';
import type { State } from './state';
import { searchKey } from './fold';

/** A name as the composer shows it, with its `@` or `#`, and the token that is sent for it. */
export interface Pick { label: string; token: string }

export const channelPick = (room: string, name: string): Pick => ({ label: `#${name}`, token: `<#${room}|${name.replace(/[<>`]/g, ' ')}>` });

function mapOutsideCode(text: string, map: (prose: string) => string): string {
  let at = 0;
  const parts = codeRanges(text).map(({ from, to }) => {
    const part = map(text.slice(at, from)) + text.slice(from, to);
    at = to;
    return part;
  });
  return parts.join('') + map(text.slice(at));
}

/** A sign that starts a name. URLs are matched in order to skip them. */
const SIGN = /(?:https?:\/\/|www\.)\S+|(?<![\p{sc=Latin}\p{N}][_.+-]?|[<&@#])[@#]/giu;
/** What makes a name part of a longer word, a domain or a package path. */
const CONTINUES = /^(?:[_./-]?[\p{sc=Latin}\p{N}]|[\p{M}\p{sc=Cyrillic}\p{sc=Greek}\p{sc=Arabic}\p{sc=Hebrew}])/u;

/** Replaces whole names outside code and URLs, ignoring case. The longest name wins, then the earliest pick. */
export function toWire(text: string, picks: readonly Pick[]): string {
  const lower = text.toLowerCase();
  const used = picks.filter(({ label }) => lower.includes(label.toLowerCase())).sort((a, b) => b.label.length - a.label.length);
  return mapOutsideCode(text, (prose) => {
    let [wire, at] = ['', 0];
    for (const { index } of prose.matchAll(SIGN)) {
      const pick = index >= at && used.find(({ label }) => prose.slice(index, index + label.length).toLowerCase() === label.toLowerCase() && !CONTINUES.test(prose.slice(index + label.length)));
      if (!pick) continue;
      wire += prose.slice(at, index) + pick.token;
      at = index + pick.label.length;
    }
    return wire + prose.slice(at);
  });
}

/** Adds a pick and returns its label, which is numbered if another user or channel in the text has the same name. */
export function addPick(picks: Pick[], { label, token }: Pick): string {
  const known = picks.find((pick) => pick.token === token);
  if (known) return known.label;
  let unique = label;
  for (let n = 2; picks.some((pick) => pick.label.toLowerCase() === unique.toLowerCase()); n++) unique = `${label} (${n})`;
  picks.push({ label: unique, token });
  return unique;
}

export function fromWire(text: string, people: State['people']): { text: string; picks: Pick[] } {
  const picks: Pick[] = [];
  const shown = mapOutsideCode(text, (prose) => prose.replace(/<@([0-9a-fA-F-]{36})>|<(@here|@channel)>|<#[0-9a-f-]{36}\|([^<>\n]+)>/g, (token, user?: string, everyone?: string, channel?: string) =>
    addPick(picks, { token, label: user ? `@${personName(people, user.toLowerCase())}` : (everyone ?? `#${channel}`) })));
  return { text: shown, picks };
}

/** Words of a converted text that still look like `@username`, in lower case and without the sign. */
export function unresolved(wire: string): string[] {
  const names = new Set<string>();
  mapOutsideCode(wire, (prose) => {
    for (const { index } of prose.matchAll(SIGN)) {
      const name = /^@([a-z\d][\w.-]*[a-z\d])/i.exec(prose.slice(index))?.[1];
      if (name) names.add(name.toLowerCase());
    }
    return prose;
  });
  return [...names];
}

/** The word that is being completed before the caret: `@an`, `#gen`, `:smi`. */
export function completing(text: string, caret: number): { kind: '@' | '#' | ':'; from: number; query: string } | null {
  const match = /(?:^|[\s(])([@#:])([\p{L}\p{M}\p{N}_.+-]{0,32})$/u.exec(text.slice(0, caret));
  if (!match || (match[1] === ':' && match[2]!.length < 2) || codeRanges(text).some(({ from, to }) => from < caret && caret < to)) return null;
  return { kind: match[1] as '@' | '#' | ':', from: caret - match[2]!.length - 1, query: match[2]!.toLowerCase() };
}

/** Values of `score`. */
export const [SCATTERED, WORD_START, EXACT] = [1, 3, 5];

/** How well a name answers a query, ignoring case and accents; 0: not at all. */
export function score(typed: string, ...names: string[]): number {
  const query = searchKey(typed);
  let best = 0;
  for (const name of names.map(searchKey)) {
    if (name === query) best = Math.max(best, 5);
    else if (name.startsWith(query)) best = Math.max(best, 4);
    else if (name.split(/[\s._-]+/).some((word) => word.startsWith(query))) best = Math.max(best, 3);
    else if (name.includes(query)) best = Math.max(best, 2);
    else if (isScattered(query, name)) best = Math.max(best, 1);
  }
  return best;
}

function isScattered(query: string, name: string): boolean {
  let at = 0;
  for (const letter of name) if (letter === query[at]) at++;
  return at === query.length;
}
