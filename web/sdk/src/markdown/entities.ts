// The three character references that Slack exports contain. Typed text has none.

const NAMED = new Map([['amp', '&'], ['lt', '<'], ['gt', '>']]);

export const decodeBasic = (text: string): string => text.replace(/&(lt|gt|amp);/g, (_, name: string) => NAMED.get(name)!);
