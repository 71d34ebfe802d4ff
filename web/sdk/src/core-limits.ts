// The limits that `Client` needs. Importing the generated table would put all of it into every bundle; the types keep these equal to it.

import type { LIMITS } from './generated/types';

export const MESSAGE_BYTES_MAX: typeof LIMITS.MESSAGE_BYTES_MAX = 65_536;
export const PAGE_DEFAULT: typeof LIMITS.PAGE_DEFAULT = 50;
export const PAGE_MAX: typeof LIMITS.PAGE_MAX = 200;
