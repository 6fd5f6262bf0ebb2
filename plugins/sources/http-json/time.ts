import type { BlockTime } from "../../../core/plugin/index.ts"

/** How many times of answers are kept. The pipeline cannot lag the source by that many. */
const KEPT = 16

/**
 * The times of the last answers, which give the event time at a primary. A primary of this source is a time in ms.
 * Event time stands still between answers: with answers at 10:00 and 10:05, an absence that is due at 10:02 fires at
 * 10:05.
 */
export class AnswerTimes {
  #times: ReadonlyArray<number> = []

  add(time: number): void {
    this.#times = [...this.#times.slice(-KEPT).filter((earlier) => earlier < time), time]
  }

  at(primary: number): BlockTime {
    return { primary, hash: "0x", time: this.#times.findLast((time) => time <= primary) ?? primary }
  }
}
