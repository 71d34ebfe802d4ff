// Finds the sidebar's unread rows that are scrolled out of view. Pure.

/** A section's rows, which have equal heights. Long sections render only some, so positions are calculated. */
export interface RowList {
  top: number;
  height: number;
  /** One character for each row: `m` with a mention, `u` if unread, otherwise `-`. */
  marks: string;
}

export interface Pointer {
  count: number;
  hasMention: boolean;
  /** The middle of the nearest row with a mention, or else of the nearest unread row. */
  target: number;
}

interface Row {
  middle: number;
  hasMention: boolean;
}

function pointerTo(nearestFirst: Row[]): Pointer | undefined {
  const row = nearestFirst.find(({ hasMention }) => hasMention) ?? nearestFirst[0];
  return row && { count: nearestFirst.length, hasMention: row.hasMention, target: row.middle };
}

/** A row is out of view if more than half of it is hidden. */
export function outOfView(
  lists: readonly RowList[],
  view: { top: number; bottom: number },
): Record<'above' | 'below', Pointer | undefined> {
  const rows = lists.flatMap(({ top, height, marks }) =>
    marks
      .split('')
      .flatMap((mark, index) => (mark === '-' ? [] : { middle: top + ((index + 0.5) * height) / marks.length, hasMention: mark === 'm' })),
  );
  return {
    above: pointerTo(rows.filter(({ middle }) => middle < view.top).reverse()),
    below: pointerTo(rows.filter(({ middle }) => middle > view.bottom)),
  };
}
