// The routes that need no account. The sign-in screen is in the first load, so they are apart from `api.ts`.

import { PublicApi } from '@hubbub/sdk';
import { serverUrl } from './base';

export const publicApi = (): PublicApi => new PublicApi(serverUrl(''));
