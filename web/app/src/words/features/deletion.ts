// Text for deleting a channel, group or workspace.

import { defineWords } from '../feature';

export const t = defineWords(
  {
    title: 'Delete {name}?',
    channel: 'Delete channel',
    'channel.text':
      'Everyone will lose access to this channel and its messages. This cannot be undone. To keep the history readable, archive it instead.',
    group: 'Delete group',
    'group.text':
      'Everyone will lose access to this group and its messages. This cannot be undone. To keep the history readable, archive it instead.',
    workspace: 'Delete workspace',
    'workspace.text':
      'Everyone will lose access to this workspace, all its channels and their messages. This cannot be undone. To keep the history readable, archive it instead.',
  },
  {
    de: {
      title: '{name} löschen?',
      channel: 'Kanal löschen',
      'channel.text':
        'Alle verlieren den Zugriff auf den Kanal und seine Nachrichten. Das lässt sich nicht rückgängig machen. Archiviere ihn, wenn der Verlauf lesbar bleiben soll.',
      group: 'Gruppe löschen',
      'group.text':
        'Alle verlieren den Zugriff auf die Gruppe und ihre Nachrichten. Das lässt sich nicht rückgängig machen. Archiviere sie, wenn der Verlauf lesbar bleiben soll.',
      workspace: 'Arbeitsbereich löschen',
      'workspace.text':
        'Alle verlieren den Zugriff auf den Arbeitsbereich, alle seine Kanäle und ihre Nachrichten. Das lässt sich nicht rückgängig machen. Archiviere ihn, wenn der Verlauf lesbar bleiben soll.',
    },
    ar: {
      title: 'حذف {name}؟',
      channel: 'حذف القناة',
      'channel.text': 'سيفقد الجميع الوصول إلى القناة ورسائلها، ولا يمكن التراجع عن ذلك. لإبقاء السجل متاحًا، أرشفها بدلًا من حذفها.',
      group: 'حذف المجموعة',
      'group.text': 'سيفقد الجميع الوصول إلى المجموعة ورسائلها، ولا يمكن التراجع عن ذلك. لإبقاء السجل متاحًا، أرشفها بدلًا من حذفها.',
      workspace: 'حذف مساحة العمل',
      'workspace.text':
        'سيفقد الجميع الوصول إلى مساحة العمل وكل قنواتها ورسائلها، ولا يمكن التراجع عن ذلك. لإبقاء السجل متاحًا، أرشفها بدلًا من حذفها.',
    },
  },
);
