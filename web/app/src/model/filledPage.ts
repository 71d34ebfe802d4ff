// Pages through a list whose pages can be short or empty before its end.

export interface FilledPage<Item> {
  items: Item[];
  cursor?: string;
}

const ITEMS_MIN = 20;
const REQUESTS_MAX = 5;

/** Joins a bounded number of pages, until they hold enough items to be worth showing. */
export async function filledPage<Item>(
  fetchPage: (cursor?: string) => Promise<FilledPage<Item>>,
  cursor?: string,
): Promise<FilledPage<Item>> {
  let page = await fetchPage(cursor);
  for (let requests = 1; page.cursor && page.items.length < ITEMS_MIN && requests < REQUESTS_MAX; requests++) {
    const next = await fetchPage(page.cursor);
    page = { items: [...page.items, ...next.items], cursor: next.cursor };
  }
  return page;
}
