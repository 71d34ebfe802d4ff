// The uploads of all tabs, for display.

import { create } from 'zustand';
import { readRecord } from './messageRecord';
import { useFiles, type Upload } from './store';

const useOtherTabs = create<{ uploads: Upload[] }>(() => ({ uploads: [] }));

function uploadsOf(id: string): Omit<Upload, 'key'>[] {
  const record = readRecord(id);
  if (!record) return [];
  const { composer, room, message, files } = record;
  const common = { composer, room, message, storedBytes: 0 };
  return files.map(({ index, name, ...state }) => ({ ...common, ...state, file: new File([], name), elsewhere: { id, index } }));
}

/** `ids` are the stored messages that this tab does not hold. Their uploads get negative keys, which the queue does not use. */
export function showOtherTabs(ids: readonly string[]): void {
  useOtherTabs.setState({ uploads: ids.flatMap(uploadsOf).map((upload, place) => ({ ...upload, key: -1 - place })) });
}

export function useUploads(): Upload[] {
  const others = useOtherTabs((state) => state.uploads);
  const own = useFiles((state) => state.uploads);
  return [...others, ...own];
}
