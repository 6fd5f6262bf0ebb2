/* The notes from which a start tells whether an action has lacked one of its monitors for a while, and since which block. */
import { notesUnder } from "./notes.ts"

/** A block up to which a monitor has reached an action. Any later gap begins at `from` or after it. */
export interface ReachedNote {
  readonly action: string
  readonly monitor: string
  readonly network: string
  readonly from: number
  /** The first block whose matches the action was owed, because it got the monitor then. It is 0 if that is unknown. */
  readonly since: number
}

/**
 * A monitor that an action has had before, and that did not reach it when a process started with both. The note lasts until a
 * start has stored its monitors, which shows whether the monitor only had another id meanwhile.
 */
export interface ResumedNote {
  readonly action: string
  readonly monitor: string
  /** The monitors that the action had just before that start. */
  readonly meanwhile: ReadonlyArray<string>
}

/**
 * A monitor that an action got before any process had defined it, as when a worker is deployed first. Its absence is no gap,
 * because it has had no matches yet. The note lasts until a start finds that the monitor reaches the action.
 */
export interface AwaitedNote {
  readonly action: string
  readonly monitor: string
}

export const awaitedNotes = notesUnder<AwaitedNote>("monitor awaited ")

export const reachedNotes = notesUnder<ReachedNote>("monitor reached ")

export const resumedNotes = notesUnder<ResumedNote>("monitor resumed ")
