// What is pinned in a room, wherever in it that is: asked of the node when the list opens and whenever a pin may have changed.
// Without a connection it is what the loaded messages say.

import type { Event, Room, ServerEvent } from '@hubbub/sdk';
import { useEncryptionHooks } from '../model/encryption';
import { pinsOf, type Pins } from '../model/pins';
import { useEngine } from '../model/use';
import { useLive } from '../model/useLive';

const PAGES_MAX = 10;

export function usePins(room: Room) {
  const engine = useEngine();
  useEncryptionHooks();
  const id = room.state.room;
  const load = async (): Promise<Pins> => {
    const [events, marks]: [Event[], Event[]] = [[], []];
    let cursor: string | undefined;
    for (let n = 0; n < PAGES_MAX && (n === 0 || cursor); n++) {
      const page = await engine.client.rest.pins(id, cursor, { totals: true });
      events.push(...page.events);
      marks.push(...page.marks);
      cursor = page.cursor;
    }
    return { events, marks };
  };
  const on = (frame: ServerEvent): boolean => 'event' in frame && frame.event.room === id && frame.event.body !== 'erased' && 'pin' in frame.event.body;
  const { data = null } = useLive(id, load, { on, shows: ({ events }) => events });
  return { pinned: pinsOf(data, room.log), state: data ? 'whole' as const : 'loading' as const };
}
