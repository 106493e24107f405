/** Logs repairs, and delays those that another program keeps undoing. */
export interface RepairGate {
  /**
   * @param subject what backs off together: one of `repairSubjects`
   * @param restore returns the names of what was missing
   * @returns false if the repair has to wait
   */
  run(subject: string, restore: () => readonly string[]): boolean;
}

export const openGate: RepairGate = {
  run: (_subject, restore) => {
    restore();
    return true;
  },
};
