// The outer element of each component, and the texts, formats and parts that it passes down.

import { createContext, useContext, useMemo, type ComponentType, type CSSProperties, type ReactElement, type ReactNode } from 'react';
import type { AttachmentProps } from './attachment';
import type { AvatarProps } from './avatar';
import type { ComposerProps } from './composer';
import type { FloatingReactionsProps } from './floating-reactions';
import type { HeaderProps } from './header';
import type { InboxItemProps } from './inbox-item';
import { DEFAULT_LABELS, type Labels } from './labels';
import type { MessageProps } from './message';
import type { PinsProps } from './pins';
import type { Right } from './rights';
import type { TextProps } from './text';

/** The replaceable parts. Each default is exported under the same name, so that a replacement can wrap it. */
export interface Parts {
  Attachment: ComponentType<AttachmentProps>;
  Avatar: ComponentType<AvatarProps>;
  Composer: ComponentType<ComposerProps>;
  /** Shown in place of a message that has only custom data. It has no default, so such a message takes no space. */
  CustomMessage?: ComponentType<Pick<MessageProps, 'message'>>;
  FloatingReactions: ComponentType<FloatingReactionsProps>;
  Header: ComponentType<HeaderProps>;
  InboxItem: ComponentType<InboxItemProps>;
  Message: ComponentType<MessageProps>;
  Pins: ComponentType<PinsProps>;
  Reactions: ComponentType<Pick<MessageProps, 'message'>>;
  Text: ComponentType<TextProps>;
}

/** The props that `Inbox`, `Conversation` and `LiveChat` share. Define objects and arrays outside rendering, or memoise them. */
export interface CommonProps {
  /** Replaces some or all of the English texts. */
  labels?: Partial<Labels>;
  /** The language tag for dates and numbers. Defaults to the browser's, which also replaces an invalid tag. */
  locale?: string;
  /** Components to use instead of the default parts. */
  parts?: Partial<Parts>;
  /** The emoji that a message's actions and a live chat's floating reactions offer. */
  emoji?: readonly string[];
  /** Controls to leave out although the user has the right. The server does not enforce this. */
  hide?: readonly Right[];
  /** Defaults to `auto`, which follows the device's setting. */
  theme?: 'auto' | 'light' | 'dark';
  /** Added to the outer element. */
  className?: string;
  /** Set on the outer element. */
  style?: CSSProperties;
}

interface Settings extends Pick<CommonProps, 'locale' | 'hide'> {
  labels: Required<Labels>;
  parts: Partial<Parts>;
  emoji: readonly string[];
  time: Intl.DateTimeFormat;
  day: Intl.DateTimeFormat;
}

const EMOJI = ['👍', '❤️', '😂', '🎉', '🤔', '🙏'];
const SettingsContext = createContext<Settings | null>(null);

/** Accepts the POSIX form, such as `en_US`, which many sites put in `lang`. */
function validLocale(tag: string | undefined): string | undefined {
  try {
    return Intl.getCanonicalLocales(tag?.replaceAll('_', '-'))[0];
  } catch {
    return undefined;
  }
}

export function Root({ kind, children, ...props }: CommonProps & { kind: string; children: ReactNode }): ReactElement {
  const { labels, parts, emoji = EMOJI, hide, theme = 'auto', className, style } = props;
  const locale = validLocale(props.locale);
  const settings = useMemo(
    (): Settings => ({
      labels: { ...DEFAULT_LABELS, ...labels },
      parts: parts ?? {},
      emoji,
      hide,
      locale,
      time: new Intl.DateTimeFormat(locale, { timeStyle: 'short' }),
      day: new Intl.DateTimeFormat(locale, { dateStyle: 'medium' }),
    }),
    [labels, locale, parts, emoji, hide],
  );
  return (
    <div className={`hubbub hubbub-${kind} ${className ?? ''}`} data-theme={theme} lang={locale} style={style}>
      <SettingsContext.Provider value={settings}>{children}</SettingsContext.Provider>
    </div>
  );
}

export function useSettings(): Settings {
  const settings = useContext(SettingsContext);
  if (!settings) throw new Error('this part must be used inside <Inbox>, <Conversation> or <LiveChat>');
  return settings;
}
