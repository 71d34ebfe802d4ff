// The node types that the chat dialect adds to mdast.

import type { Literal, Node, Parent, PhrasingContent } from 'mdast';

export interface Mention extends Node {
  type: 'mention';
  user: string;
}
/** `@here`, `@channel`, or an imported name that has no account. */
export interface Label extends Literal {
  type: 'label';
}
/** `value` is the channel's name when the message was written. */
export interface Channel extends Literal {
  type: 'channel';
  room: string;
}
/** One or more adjacent shortcodes, with their colons. */
export interface Shortcodes extends Literal {
  type: 'shortcodes';
}
export interface Spoiler extends Parent {
  type: 'spoiler';
  children: PhrasingContent[];
}
/** A formatting mark that has no partner yet. None is left in a finished tree. */
export interface Delimiter extends Literal {
  type: 'delimiter';
  opens: boolean;
  closes: boolean;
  url?: string;
}

interface ChatNodes {
  mention: Mention;
  label: Label;
  channel: Channel;
  shortcodes: Shortcodes;
  spoiler: Spoiler;
  delimiter: Delimiter;
}

declare module 'mdast' {
  interface PhrasingContentMap extends ChatNodes {}
  interface RootContentMap extends ChatNodes {}
  /** The number as typed; absent for a bullet. */
  interface ListItem {
    number?: number;
  }
}
