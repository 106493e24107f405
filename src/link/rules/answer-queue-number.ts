/** The queue of netfilter that `AnswerQueue` reads: "LV" in ASCII. */
export const answerQueueNumber = 0x4c56;
