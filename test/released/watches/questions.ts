import { Effect } from "effect"
import { waitFor } from "../../support/wait.ts"
import type { Program } from "../program.ts"
import type { Services } from "./services.ts"

export interface StoredMatch {
  readonly id: string
  readonly monitor: string
  readonly block: number
  readonly severity: string
  readonly alert: { readonly id: string; readonly status: string } | null
  /** The state of its delivery to the pager, if it has one. */
  readonly delivery: string | null
}

/** What the steps ask of a program, and what they wait for. */
export const questionsTo = ({ ask }: Program, { chain, network }: Services) => {
  const matches = Effect.map(
    ask(`{ matches(network: "${network}", first: 200) { edges { node {
      id monitor cursor { primary } message { severity } alert { id status } deliveries { state } } } } }`),
    ({ matches }): Array<StoredMatch> =>
      matches.edges.map(({ node: { id, monitor, cursor, message, alert, deliveries } }: any) => ({
        id,
        monitor,
        block: Number(cursor.primary),
        severity: message.severity,
        alert,
        delivery: deliveries[0]?.state ?? null,
      })),
  )
  /** Mines a block, and waits until the network has read it. */
  const nextBlock = Effect.fnUntraced(function* (seconds?: number) {
    yield* chain.mineAfter(seconds)
    const head = yield* chain.head
    yield* waitFor(
      `block ${head} is read`,
      ask(`{ network(id: "${network}") { state error checkpoint { cursor { primary } } } }`),
      ({ network }) => Number(network.checkpoint?.cursor.primary) >= head,
    )
  })
  const monitors = ask(`{ monitors(network: "${network}") { id severity effectiveFrom { primary } } }`).pipe(
    Effect.map(({ monitors }): Array<{ id: string; severity: string; effectiveFrom: unknown }> => monitors),
  )
  return {
    matches,
    nextBlock,
    /** The severity of each monitor, by its id. */
    levels: Effect.map(monitors, (all) => Object.fromEntries(all.map(({ id, severity }) => [id, severity]))),
    /** Waits until each address was inspected after this date, and each monitor has had a sample since. */
    untilInspected: Effect.fnUntraced(function* (date: string) {
      yield* waitFor(
        `all are inspected after ${date}`,
        ask("{ watches { addresses { inspectedAt error } } }"),
        (data) =>
          data.watches.flatMap(({ addresses }: any) => addresses).every(({ inspectedAt }: any) => inspectedAt > date),
      )
      yield* waitFor("all monitors are in effect", Effect.andThen(nextBlock(), monitors), (all) =>
        all.every(({ effectiveFrom }) => effectiveFrom !== null),
      )
      yield* nextBlock()
    }),
    untilGaps: (count: number) =>
      waitFor(
        `there are ${count} gaps`,
        Effect.map(ask("{ faults { cause resource } }"), ({ faults }): Array<{ cause: string; resource: string }> =>
          faults.filter(({ cause }: any) => cause === "network_gap"),
        ),
        ({ length }) => length === count,
      ),
    /** Waits for a match, and returns it. */
    untilMatch: (what: string, isRight: (match: StoredMatch) => boolean) =>
      Effect.map(
        waitFor(what, matches, (all) => all.some(isRight)),
        (all) => all.find(isRight)!,
      ),
  }
}
