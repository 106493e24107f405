/** The lab cannot run; `message` is one line that says why and what to do. */
export class LabUnavailable extends Error {}

/** No lab can run on this machine, as on macOS. That is no fault of the set-up, so `npm test` goes on without a lab. */
export class UnfitMachine extends LabUnavailable {}
