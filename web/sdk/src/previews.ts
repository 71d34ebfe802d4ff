// Link previews.

import type { Ask } from './rest';
import type { LinkPreviewResult } from './types';

export class PreviewsApi {
  private readonly ask: Ask;

  constructor(ask: Ask) {
    this.ask = ask;
  }

  /** Resolves to the page's title, summary and thumbnail, or to the reason why it has none. */
  get(url: string): Promise<LinkPreviewResult> {
    return this.ask('/v1/link-previews', { method: 'POST', body: { url } });
  }
}
