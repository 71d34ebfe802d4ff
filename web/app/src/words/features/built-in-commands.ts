// Text of `/me`, `/invite` and `/summarize`. The English descriptions must equal the server's.

import { defineWords } from '../feature';

export const t = defineWords(
  {
    me: 'Say what you are doing',
    'me.usage': 'action',
    'me.empty': 'Add an action, as in “/me waves”.',
    invite: 'Add people to this conversation',
    'invite.usage': '@name',
    'invite.names': 'Type @ and choose up to ten people from the list.',
    summarize: 'Summarize unread messages or this thread, only for you',
    'summarize.off': 'The assistant is not on in this conversation.',
    'summarize.empty': 'There are no messages to summarize.',
    'summarize.limit': 'You have reached your limit for the assistant. Try again later.',
  },
  {
    de: {
      me: 'Sag, was du gerade tust',
      'me.usage': 'Aktion',
      'me.empty': 'Ergänze eine Aktion, etwa „/me winkt“.',
      invite: 'Personen zu diesem Gespräch hinzufügen',
      'invite.usage': '@Name',
      'invite.names': 'Tippe @ und wähle bis zu zehn Personen aus der Liste.',
      summarize: 'Ungelesene Nachrichten oder diesen Thread zusammenfassen, nur für dich',
      'summarize.off': 'Der Assistent ist in dieser Unterhaltung nicht eingeschaltet.',
      'summarize.empty': 'Es gibt keine Nachrichten zum Zusammenfassen.',
      'summarize.limit': 'Dein Limit für den Assistenten ist erreicht. Versuche es später erneut.',
    },
    ar: {
      me: 'صِف ما تفعله',
      'me.usage': 'فعل',
      'me.empty': 'اكتب ما تفعله بعد الأمر.',
      invite: 'أضف أشخاصًا إلى هذه المحادثة',
      'invite.usage': '@الاسم',
      'invite.names': 'اكتب @ واختر حتى عشرة أشخاص من القائمة.',
      summarize: 'لخّص الرسائل غير المقروءة أو هذه السلسلة، لك وحدك',
      'summarize.off': 'المساعد غير مفعَّل في هذه المحادثة.',
      'summarize.empty': 'لا توجد رسائل لتلخيصها.',
      'summarize.limit': 'بلغت حد استخدامك للمساعد. حاول لاحقًا.',
    },
  },
);
