// Removes differences of case, accent and character width, as the server's name search does. Pure.

/** These have no Unicode decomposition, but users type the plain form. */
const PLAIN: Record<string, string> = { ß: 'ss', æ: 'ae', œ: 'oe', ø: 'o', ł: 'l', đ: 'd', ð: 'd', ħ: 'h', ı: 'i', ς: 'σ', '’': "'" };
/** The vowel signs of South and Southeast Asian scripts are marks too, but they tell words apart. */
const ACCENTS = /(?!(?=\p{Alphabetic})[\u0900-\u17ff])\p{M}/gu;

export const searchKey = (text: string): string =>
  text
    .normalize('NFKD')
    .toLowerCase()
    .replace(ACCENTS, '')
    .replace(/\P{ASCII}/gu, (letter) => PLAIN[letter] ?? letter);
