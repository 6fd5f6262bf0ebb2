/*
 * What the runtime's database remembers of keyed events that went to another store than their subscribers'. A script that
 * emits one may exit at once, so other processes show the fault from these notes.
 */
import { notesUnder } from "./notes.ts"

/** Says that keyed events of a type were emitted into `emittedInto`, although an action that gets them writes to `writesTo`. */
export interface KeyNote {
  readonly action: string
  readonly type: string
  readonly emittedInto: string
  readonly writesTo: string
}

export const keyNotes = notesUnder<KeyNote>("keys elsewhere ")
