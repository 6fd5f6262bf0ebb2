/*
 * Shows the notes of the matches which an action may have missed: while it was cut off from its monitor, by a change of that
 * monitor or by a release that lacked it, or while 0.10.0 took it for dropped.
 */
import { Context, Effect } from "effect"
import { firstFew } from "../../base/text.ts"
import { CAUSES } from "../../model/causes.ts"
import { OUTBOX_SINK } from "../../storage/events.ts"
import type { Action } from "../define/action.ts"
import type { StuckAction } from "../model/stuck-action.ts"
import { type CutOffNote, lossNotes, type MissedNote } from "../store/loss-notes.ts"
import type { Store } from "../store/store.ts"

/** Tells the sinks of a monitor, or undefined if there is no such monitor. */
export const MonitorSinks = Context.Reference<(monitor: string) => ReadonlyArray<string> | undefined>(
  "blockwatcher/MonitorSinks",
  { defaultValue: () => () => undefined },
)

type Note = MissedNote | CutOffNote

const textOf = (note: Note): string =>
  note.kind === "missed"
    ? "it got no deliveries of the matches that another process stored while no process had this action"
    : `it may have missed matches, because it was disconnected from monitor "${note.monitor}" for a time`

const faultOf = (action: string, notes: ReadonlyArray<Note>): StuckAction => {
  const cuts = Map.groupBy(
    notes.filter(({ kind }) => kind === "cut off"),
    ({ network }) => network,
  )
  const ranges = [
    ...notes.filter(({ kind }) => kind === "missed"),
    ...Array.from(cuts, ([network, own]) => ({ network, from: Math.min(...own.map(({ from }) => from)) })),
  ]
  return {
    name: action,
    cause: "action_matches_missed",
    text: firstFew([...new Set(notes.map(textOf))], 5),
    remedy: CAUSES.action_matches_missed.remedy({ resource: action, ranges }),
    since: null,
  }
}

/** The faults of missed matches, and the function that ends an action's. That returns false if the action has none. */
export const missedMatches = Effect.fnUntraced(function* (
  ofRuntime: Store,
  actions: ReadonlyArray<Action>,
  namesOf: (action: string) => ReadonlyArray<string>,
) {
  const sinksOf = yield* MonitorSinks
  /**
   * The name of the action whose fault shows a note. A cut shows only in a process that has the action on that monitor,
   * because a release may have dropped either on purpose. It shows only once the monitor is back, and until then, the
   * action has the fault `action_blind`.
   */
  const shownBy = (note: Note): string | undefined => {
    if (note.kind === "missed") return note.action
    if (!sinksOf(note.monitor)?.includes(OUTBOX_SINK)) return undefined
    const action = actions.find(({ name }) => namesOf(name).includes(note.action))
    return action?.on.some((one) => one.kind === "match" && one.monitor === note.monitor) ? action.name : undefined
  }
  const byAction = Effect.map(ofRuntime.read("read the missed blocks", lossNotes.read), (notes) =>
    Map.groupBy(
      notes.filter((note) => note.kind === "missed" || note.kind === "cut off"),
      shownBy,
    ),
  )
  return {
    faults: Effect.map(byAction, (all) =>
      [...all].flatMap(([action, notes]) => (action === undefined ? [] : faultOf(action, notes))),
    ),
    dismiss: (action: string) =>
      Effect.flatMap(byAction, (all) =>
        ofRuntime.write("dismiss missed blocks", (session) => lossNotes.remove(session, all.get(action) ?? [])),
      ),
  }
})
