// Arabic text for setup, invitations, settings and administration.

export default {
  'access.text': 'ربما تكون خاصة أو محذوفة. اطلب من أحد الأعضاء إضافتك.',
  'access.title': 'لا يمكنك الوصول إلى هذه المحادثة.',

  'admin.only': 'هذه الصفحة لمسؤولي الخادم فقط.',
  'admin.title': 'الإدارة',

  'archive.badge': 'مؤرشفة',

  'form.actions': 'إجراءات {name}',
  'form.cancel': 'إلغاء',
  'form.continue': 'متابعة',
  'form.nameRequired': 'أدخل اسمًا.',
  'form.saved': 'تم حفظ التغييرات.',
  'form.showMore': 'عرض المزيد',
  'form.topicLong': 'الموضوع أو الوصف طويل جدًا.',

  'invites.people': 'دعوة أشخاص',
  'invites.title': 'الدعوات',

  'join.accept': 'قبول الدعوة',
  'join.archived': 'مساحة العمل هذه مؤرشفة.',
  'join.channel': 'الانضمام إلى القناة',
  'join.invalid': 'انتهت صلاحية الرابط أو استُنفد أو أُبطل أو أنه ناقص. اطلب رابطًا جديدًا.',
  'join.invalidTitle': 'رابط الدعوة غير صالح',
  'join.reused': 'لا يمكنك الانضمام مجددًا بهذا الرابط. اطلب رابطًا جديدًا.',
  'join.signedIn': 'سجّلت الدخول باسم {name}.',
  'join.text': 'دعاك {inviter} للانضمام بدور {role}.',

  'link.copied': 'تم النسخ',
  'link.copy': 'نسخ الرابط',
  'link.copyFailed': 'منع المتصفح استخدام الحافظة. حدد الرابط وانسخه يدويًا.',
  'link.once': 'انسخ الرابط الآن، فلن يُعرض مرة أخرى.',

  'password.change': 'تغيير كلمة المرور',
  'password.changed': 'تم تغيير كلمة المرور وتسجيل خروج أجهزتك الأخرى.',
  'password.confirm': 'تأكيد كلمة المرور الجديدة',
  'password.current': 'كلمة المرور الحالية',
  'password.mismatch': 'كلمتا المرور الجديدتان غير متطابقتين.',
  'password.new': 'كلمة المرور الجديدة',
  'password.title': 'كلمة المرور',
  'password.wrong': 'كلمة المرور الحالية غير صحيحة.',

  'preferences.title': 'التفضيلات',

  'profile.edit': 'تعديل الملف الشخصي والحالة',
  'profile.hideLastSeen': 'إخفاء آخر ظهور',
  'profile.hideLastSeenHint': 'لن يرى الآخرون وقت آخر اتصال لك.',
  'profile.statusExample': 'ماذا تفعل الآن؟',
  'profile.title': 'الملف الشخصي',
  'profile.usernameHint': 'تسجّل الدخول به، ويستخدمه الآخرون للإشارة إليك.',

  'reset.done': 'يمكنك الآن تسجيل الدخول باسم {name} بكلمة المرور الجديدة.',
  'reset.doneTitle': 'تم تغيير كلمة المرور',
  'reset.forgot': 'نسيت كلمة المرور؟ اطلب من المسؤول رابط إعادة تعيين.',
  'reset.invalid': 'انتهت صلاحية هذا الرابط أو سبق استخدامه. اطلب رابطًا جديدًا من المسؤول.',
  'reset.text': 'سيُسجَّل خروجك من كل الأجهزة الأخرى.',
  'reset.title': 'اختر كلمة مرور جديدة',

  'setup.closed': 'تحتاج إلى حساب؟ اطلب من المسؤول.',
  'setup.restricted': 'لا يوجد مسؤول بعد والتسجيل مقيّد. أنشئ مسؤولًا على الخادم: {command}',
  'setup.skip': 'التخطي الآن',
  'setup.step': 'الخطوة {step} من {steps}',
  'setup.text': 'أنشئ الحساب الأول، وسيكون مسؤول هذا الخادم.',
  'setup.title': 'إعداد Hubbub',
  'setup.workspace': 'أنشئ مساحة عملك',
};
