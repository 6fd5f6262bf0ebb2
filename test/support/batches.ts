/* Runs actions that were written for one event with `batch`, so that one scenario can test both. */
import { Effect } from "effect"
import { Action } from "../../core/index.ts"

export type ActionConstructors = Pick<typeof Action, "make" | "async" | "whileStanding">

/** Hears the events of a batch before they are handled. */
export type OnBatch = (action: string, events: ReadonlyArray<unknown>) => void

/** Calls a function of one event for each event of a batch in turn, whether it returns an Effect or a promise. */
const looping =
  (handle: (context: object) => unknown, onBatch: (events: ReadonlyArray<unknown>) => void) =>
  ({ events, ...shared }: { readonly events: ReadonlyArray<unknown> }) => {
    onBatch(events)
    const [first, ...others] = events.map((event) => () => handle({ ...shared, event }))
    const result = first!()
    if (!Effect.isEffect(result)) return others.reduce((earlier, later) => earlier.then(later), Promise.resolve(result))
    return Effect.andThen(
      result,
      Effect.forEach(others, (later) => later() as Effect.Effect<unknown>),
    )
  }

/**
 * Constructors that give each action the `batch` that `sizeOf` returns, and loop over its events. An action that calls a
 * provider cannot have one, and stays as it is.
 */
export const withBatches = (
  sizeOf: (action: string) => number | undefined,
  onBatch: OnBatch = () => {},
): ActionConstructors => {
  const batching =
    (construct: (definition: any) => Action, ...functions: ReadonlyArray<string>) =>
    (definition: any) => {
      const batch = definition.calls === undefined ? sizeOf(definition.name) : undefined
      if (batch === undefined) return construct(definition)
      const loops = functions.map((key) => [key, looping(definition[key], (all) => onBatch(definition.name, all))])
      return construct({ ...definition, batch, ...Object.fromEntries(loops) })
    }
  return {
    make: batching(Action.make, "run"),
    async: batching(Action.async, "run"),
    whileStanding: batching(Action.whileStanding, "apply", "revert"),
  } as ActionConstructors
}
