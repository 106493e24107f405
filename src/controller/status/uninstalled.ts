/** The Ready condition of objects that remain after an uninstall, when no controller is left to update it. */
export const uninstalledCondition = {
  status: 'False',
  reason: 'Uninstalled',
  message:
    'lvs-operator is being uninstalled, and no director serves this object any more. It is used again after the next ' +
    'installation.',
} as const;
