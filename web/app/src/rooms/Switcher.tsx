// Ctrl or ⌘ K: a few letters of a room or a person, Enter goes there.

import { useLocation } from 'wouter';
import { Dialog } from '../components/Dialog';
import { toast } from '../model/state';
import { useEngine } from '../model/use';
import { DestinationPicker, roomOf } from './DestinationPicker';
import type { Destination } from './destinations';
import { say } from '../words';
import { sentence } from '../words/errors';

export function Switcher({ onClose }: { onClose: () => void }) {
  const engine = useEngine();
  const [, go] = useLocation();
  const open = async (target: Destination) => {
    try {
      const room = await roomOf(engine, target);
      onClose();
      go(`/r/${room}`);
    } catch (failed) {
      toast(sentence(failed));
    }
  };
  return (
    <Dialog title={say('switch.title')} top onClose={onClose}>
      <DestinationPicker onPick={(target) => void open(target)} />
    </Dialog>
  );
}
