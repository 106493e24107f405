/** Logs repairs, and delays those that another program keeps undoing. */
export interface RepairGate {
  /**
   * Runs a repair unless it has to wait.
   * @param subject one of `repairSubjects`. Repairs of the same subject back off together
   * @param restore makes the repair, and returns the names of what was missing
   * @returns false if the repair has to wait
   */
  run(subject: string, restore: () => readonly string[]): boolean;
}

/** Runs every repair at once, without a log entry or a delay. */
export const immediateRepairGate: RepairGate = {
  run: (_subject, restore) => {
    restore();
    return true;
  },
};
