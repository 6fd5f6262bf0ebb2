/* The program's two loops. Each opens a new Stream whenever another process has written to its table. */
import { Cause, Effect, Stream } from "effect"
import { Feed, type FeedEventOf, type StreamError } from "../../../core/index.ts"
import { evmEvent } from "../../../plugins/sources/evm-rpc/index.ts"
import { addressOf, TRANSFER } from "../../../server/devnet/simulated/transfer.ts"
import { type Books, type Row, withoutRowsAfter } from "./books.ts"
import type { Oracle } from "./oracle.ts"
import type { Habits, Release, Selection } from "./releases.ts"
import type { Scene } from "./scene.ts"

export const SINK = "alerts"

export const monitorOf = ({ id, network, tokens, wording }: Selection) =>
  evmEvent({
    id,
    network,
    address: tokens.map(addressOf),
    event: TRANSFER,
    predicate: `block.number < ${1_000_000 + wording}`,
    sinks: [SINK],
  })

type Item = FeedEventOf<ReturnType<typeof monitorOf>>

const rowOf = (match: Pick<Item, "id" | "network" | "monitor" | "cursor" | "event">): Row => {
  const { id, network, monitor, cursor, event } = match
  const { block, args } = event
  return { id, network, monitor, cursor, block: Number(block.number), hash: block.hash, value: Number(args.value) }
}

export interface Setup {
  readonly scene: Scene
  readonly habits: Habits
  readonly oracle: Oracle
  readonly books: Books
}

/** Runs a transaction. It polls the lock, because a reader that the test wakes would no longer belong to its process. */
const transaction = Effect.fnUntraced(function* ({ scene, books }: Setup, polls: number, run: () => boolean) {
  yield* Effect.sleep(polls * scene.pollMs)
  while (books.isLocked) yield* Effect.sleep(scene.pollMs / 4)
  return run()
})

const keepReading = <R>({ scene }: Setup, name: string, read: Effect.Effect<unknown, StreamError, R>) =>
  read.pipe(
    Effect.catchTag("StorageError", () => Effect.sleep(scene.pollMs)),
    Effect.forever,
    Effect.catchCause((cause) =>
      Effect.sync(() => Cause.hasInterruptsOnly(cause) || scene.report(`${name} fails: ${Cause.pretty(cause)}`)),
    ),
  )

export const keepTable = (setup: Setup, release: Release) => {
  const { scene, habits, oracle, books } = setup
  const read = Effect.suspend(() => {
    const writer = { release, heads: oracle.heads }
    const options = { from: release.from, after: books.table.position, ifChanged: habits.ifChanged }
    return Stream.runForEachWhile(Feed.batches(release.monitors.map(monitorOf), options), ({ matches, ...batch }) =>
      transaction(setup, habits.transaction, () => {
        const { network, undo, live } = batch
        const rows = matches.map(rowOf)
        const blocks = [...new Set(rows.map(({ block }) => block))]
        scene.log(`a batch of ${network}: ${JSON.stringify({ undo, blocks, live })}`)
        const isApplied = books.apply({ ...batch, rows }, writer)
        if (!isApplied) scene.reach("a batch that another reader has overtaken")
        return isApplied
      }),
    )
  })
  return keepReading(setup, "Feed.batches", read)
}

/** The loop of the guide "Consuming": it ignores a match that it has, and the retraction of one that it lacks. */
export const keepMatches = (setup: Setup, release: Release) => {
  const { scene, habits, books } = setup
  const read = Effect.suspend(() => {
    let previous = books.matches.position
    const commitAt = (position: string, change: Parameters<Books["changeMatches"]>[2]) =>
      transaction(setup, habits.transaction / 10, () => {
        const isApplied = books.changeMatches(previous, position, change)
        previous = position
        return isApplied
      })

    const apply = (item: Item) =>
      commitAt(item.position, (rows) => {
        const row = rowOf(item)
        scene.log(`the set: ${item.type} ${row.value} of ${row.monitor} in ${row.network} ${row.block}`)
        if (item.type === "match") return rows.some(({ id }) => id === row.id) ? rows : [...rows, row]
        scene.reach("a retraction from Feed.stream")
        return rows.filter(({ id }) => id !== row.id)
      })

    const options = { from: release.from, after: previous, ...habits.stream }
    return Stream.runForEachWhile(Feed.stream(release.monitors.map(monitorOf), options), apply).pipe(
      Effect.catchTag("StalePosition", (error) => {
        const { resets = [], resume } = error
        if (resume === undefined) return Effect.fail(error)
        return commitAt(resume, (rows) => {
          scene.reach("a reset from Feed.stream")
          scene.log(`the set is reset: ${JSON.stringify(resets.map(({ network, after }) => [network, after]))}`)
          return resets.reduce((left, { network, after }) => withoutRowsAfter(left, network, after), rows)
        })
      }),
    )
  })
  return keepReading(setup, "Feed.stream", read)
}
