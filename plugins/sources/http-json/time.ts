import type { BlockTime } from "../../../core/plugin/index.ts"

/** More than the pipeline can lag the source. */
const KEPT = 16

/** A primary of this source is a time in ms. Event time stands still between answers, so an absence fires only at one. */
export class AnswerTimes {
  #times: ReadonlyArray<number> = []

  add(time: number): void {
    this.#times = [...this.#times.slice(-KEPT).filter((earlier) => earlier < time), time]
  }

  at(primary: number): BlockTime {
    return { primary, hash: "0x", time: this.#times.findLast((time) => time <= primary) ?? primary }
  }
}
