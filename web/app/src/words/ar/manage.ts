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

  'join.archived': 'مساحة العمل هذه مؤرشفة.',
  'join.channel': 'الانضمام إلى القناة',

  'link.copied': 'تم النسخ',
  'link.copy': 'نسخ الرابط',
  'link.copyFailed': 'منع المتصفح استخدام الحافظة. حدد الرابط وانسخه يدويًا.',
  'link.once': 'انسخ الرابط الآن، فلن يُعرض مرة أخرى.',

  'password.change': 'تغيير كلمة المرور',
  'password.current': 'كلمة المرور الحالية',
  'password.title': 'كلمة المرور',
  'password.wrong': 'كلمة المرور الحالية غير صحيحة.',

  'preferences.title': 'التفضيلات',

  'profile.edit': 'تعديل الملف الشخصي والحالة',
  'profile.title': 'الملف الشخصي',

  'reset.forgot': 'نسيت كلمة المرور؟ اطلب من المسؤول رابط إعادة تعيين.',
  'reset.text': 'سيُسجَّل خروجك من كل الأجهزة الأخرى.',

  'setup.closed': 'تحتاج إلى حساب؟ اطلب من المسؤول.',
  'setup.done': 'تم إعداد هذا الخادم بالفعل. سجّل الدخول أو اطلب حسابًا من المسؤول.',
  'setup.invalidLink': 'رابط الإعداد خاطئ أو منتهي الصلاحية أو مستخدم من قبل. خذ أحدث رابط من سجل الخادم.',
  'setup.link': 'رابط الإعداد',
  'setup.needed': 'لا يوجد مسؤول بعد. استخدم رابط الإعداد من سجل الخادم، أو نفّذ على الخادم: {command}',
  'setup.skip': 'التخطي الآن',
  'setup.step': 'الخطوة {step} من {steps}',
  'setup.text': 'أنشئ الحساب الأول، وسيكون مسؤول هذا الخادم.',
  'setup.title': 'إعداد Hubbub',
  'setup.workspace': 'أنشئ مساحة عملك',
};
