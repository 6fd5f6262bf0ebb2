/* Shows the notes that 0.10.0 has left of the matches which an action missed while that release took it for dropped. */
import { Effect } from "effect"
import { CAUSES } from "../../model/causes.ts"
import type { StuckAction } from "../model/stuck-action.ts"
import { lossNotes, type MissedNote } from "../store/loss-notes.ts"
import type { Store } from "../store/store.ts"

const faultOf = (action: string, ranges: ReadonlyArray<MissedNote>): StuckAction => ({
  name: action,
  cause: "action_matches_missed",
  text: "it got no deliveries of the matches that another process stored while no process had this action",
  remedy: CAUSES.action_matches_missed.remedy({ resource: action, ranges }),
  since: null,
})

/** The faults of missed matches, and the function that ends an action's. That returns false if the action has none. */
export const missedMatches = (ofRuntime: Store) => {
  const byAction = Effect.map(ofRuntime.read("read the missed blocks", lossNotes.read), (notes) =>
    Map.groupBy(
      notes.filter((note) => note.kind === "missed"),
      ({ action }) => action,
    ),
  )
  return {
    faults: Effect.map(byAction, (all) => Array.from(all, ([action, notes]) => faultOf(action, notes))),
    dismiss: (action: string) =>
      Effect.flatMap(byAction, (all) =>
        ofRuntime.write("dismiss missed blocks", (session) => lossNotes.remove(session, all.get(action) ?? [])),
      ),
  }
}
