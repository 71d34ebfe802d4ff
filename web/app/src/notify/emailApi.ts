// The public e-mail routes of this page's server.

import { PublicEmailApi } from '@hubbub/sdk';
import { serverUrl } from '../model/base';
import { useLoad } from '../model/useLoad';

export const emailApi = (): PublicEmailApi => new PublicEmailApi(serverUrl(''));

/** Whether the server sends e-mail, once that is known. */
export const useEmailEnabled = (): boolean | undefined => useLoad('email', () => emailApi().isEnabled()).data;
