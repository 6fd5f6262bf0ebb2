/*
 * Finds the blocks that a runtime skips when it has lost its database, while the program's has stayed.
 *
 * A database that has never known an action, although that action has applied matches, is a new one. The blocks of those
 * matches are noted before the action runs again, and are compared with each network's start once that is fixed.
 * For example, if the newest credit is in block 500 and the network starts at 620, the blocks up to 619 are in doubt.
 */
import { Context, Effect, type Scope } from "effect"
import { CAUSES } from "../../model/causes.ts"
import { nextOf } from "../../model/cursor.ts"
import { backgroundJob } from "../../plugin/background-job.ts"
import { Storage } from "../../storage/storage.ts"
import type { Action } from "../define/action.ts"
import type { StuckAction } from "../model/stuck-action.ts"
import { whenConnectionIsFree } from "../store/callers-transaction.ts"
import type { StoreFailed } from "../store/error.ts"
import { readPastSubscribers } from "../store/known-actions.ts"
import {
  type AppliedNote,
  type LossNote,
  readAppliedBlocks,
  lossNotes,
  MARGIN_BLOCKS,
  type SkippedNote,
} from "../store/loss-notes.ts"
import type { Store } from "../store/store.ts"

type NetworkOf = (monitor: string) => string | undefined

/** Tells the network of a monitor. It is null where no loss is looked for, as in a test, whose database is always new. */
export const MonitorNetworks = Context.Reference<NetworkOf | null>("blockwatcher/MonitorNetworks", {
  defaultValue: () => null,
})

interface LostRuntime {
  readonly faults: Effect.Effect<ReadonlyArray<StuckAction>, StoreFailed>
  /** Ends an action's fault. Returns false if it has none. */
  readonly dismiss: (action: string) => Effect.Effect<boolean, StoreFailed>
}

const networksOf = ({ on }: Action, networkOf: NetworkOf): ReadonlyArray<string | undefined> =>
  on.flatMap((one) => (one.kind === "match" ? [networkOf(one.monitor)] : []))

/** The network that a note is about today: its own while the action uses that, or else the one its monitor has moved to. */
const currentNetwork = ({ network, monitor }: LossNote, action: Action, networkOf: NetworkOf): string =>
  networksOf(action, networkOf).includes(network) ? network : (networkOf(monitor) ?? network)

/** The blocks that a network has skipped if it starts at `first`, for each database that has made these notes. */
const skippedBefore = (first: number, network: string, notes: ReadonlyArray<AppliedNote>): ReadonlyArray<SkippedNote> =>
  [...Map.groupBy(notes, ({ database }) => database).values()].flatMap((all) => {
    // A monitor's former network may have been of another chain.
    const own = all.filter((note) => note.network === network)
    const applied = own.length > 0 ? own : all
    const { action, monitor, newest } = applied.reduce((a, b) => (b.newest > a.newest ? b : a))
    const from = Math.max(newest - MARGIN_BLOCKS, Math.min(...applied.map(({ oldest }) => oldest)))
    return first > newest ? [{ kind: "skipped", action, monitor, network, from, to: first - 1 } as const] : []
  })

const faultOf = (action: Action, notes: ReadonlyArray<SkippedNote>, networkOf: NetworkOf): StuckAction => {
  const ranges = Array.from(
    Map.groupBy(notes, (note) => currentNetwork(note, action, networkOf)),
    ([network, own]) => ({
      network,
      from: Math.min(...own.map(({ from }) => from)),
      to: Math.max(...own.map(({ to }) => to)),
    }),
  )
  const starts = ranges.map(({ network, to }) => `network "${network}" at block ${to + 1}`)
  return {
    name: action.name,
    cause: "action_blocks_skipped",
    text: `it may have missed payments, because the runtime lost its database and then started after the newest applied block: ${starts.join(", ")}`,
    remedy: CAUSES.action_blocks_skipped.remedy({
      resource: action.name,
      ranges: ranges.map(({ network, from }) => ({ network, from })),
    }),
    since: null,
  }
}

/** Looks for a loss. It must run before the actions are announced in the runtime's database, and before any of them runs. */
export const watchForLostRuntime = Effect.fnUntraced(function* (
  ofRuntime: Store,
  written: Store,
  all: ReadonlyArray<Action>,
  namesOf: (action: string) => ReadonlyArray<string>,
): Effect.fn.Return<LostRuntime, StoreFailed, Storage | Scope.Scope> {
  const storage = yield* Storage
  const networkOf = yield* MonitorNetworks
  const actions = all.filter(({ standing }) => standing)
  if (networkOf === null || written === ofRuntime || actions.length === 0)
    return { faults: Effect.succeed([]), dismiss: () => Effect.succeed(false) }
  const readNotes = written.read("read the notes of a lost database", lossNotes.read)

  const noteApplied = Effect.fnUntraced(function* (action: string) {
    const applied = yield* written.read("read the applied blocks", (session) => readAppliedBlocks(session, action))
    const notes = applied.map((blocks): AppliedNote => ({
      kind: "applied",
      action,
      database: storage.databaseId,
      ...blocks,
    }))
    if (notes.length > 0) yield* written.write("note the applied blocks", (session) => lossNotes.add(session, notes))
  })

  /** Compares notes with their network's start. Returns false if they must still wait for it. */
  const judge = Effect.fnUntraced(function* (action: Action, network: string, notes: ReadonlyArray<AppliedNote>) {
    const used = networksOf(action, networkOf)
    if (!used.includes(network)) {
      // A monitor that was put through the API is lost too, and may come back.
      if (used.includes(undefined)) return false
      // Another runtime that writes to the same database may have this network.
      const own = notes.filter(({ database }) => database === storage.databaseId)
      yield* written.write("forget applied blocks", (session) => lossNotes.remove(session, own))
      return true
    }
    const start = (yield* storage.pipeline(network))?.start
    if (start == null) return false
    const skipped = skippedBefore(nextOf(start), network, notes)
    yield* written.write("note skipped blocks", async (session) => {
      if (await lossNotes.remove(session, notes)) await lossNotes.add(session, skipped)
    })
    if (skipped.length > 0) {
      const { text, remedy } = faultOf(action, skipped, networkOf)
      yield* Effect.logError(`action ${action.name}: ${text}. ${remedy}`)
    }
    return true
  })

  let isJudged = false
  const judgeAll = Effect.gen(function* () {
    if (isJudged) return
    const waiting = (yield* readNotes).filter((note) => note.kind === "applied")
    const results: Array<boolean> = []
    for (const action of actions) {
      const own = waiting.filter((note) => namesOf(action.name).includes(note.action))
      for (const [network, notes] of Map.groupBy(own, (note) => currentNetwork(note, action, networkOf)))
        results.push(yield* judge(action, network, notes))
    }
    isJudged = results.every(Boolean)
  })

  const past = yield* ofRuntime.read("read past subscriptions", readPastSubscribers)
  const unknown = actions
    .map(({ name }) => namesOf(name))
    .flatMap((names) => (past.some(({ action }) => names.includes(action)) ? [] : names))
  const job = backgroundJob("look for skipped blocks", judgeAll, {
    after: () => (isJudged ? Effect.never : Effect.sleep("1 second")),
  })
  const scope = yield* Effect.scope
  const begin = Effect.gen(function* () {
    yield* Effect.forEach(unknown, noteApplied)
    isJudged = false
    yield* Effect.forkIn(job, scope)
  })
  yield* whenConnectionIsFree(written, begin)

  // The job reports a runtime's database that fails.
  const skippedNotes = Effect.andThen(Effect.ignore(judgeAll), readNotes).pipe(
    Effect.map((notes) =>
      Map.groupBy(
        notes.filter((note) => note.kind === "skipped"),
        (note) => actions.find(({ name }) => namesOf(name).includes(note.action))?.name ?? note.action,
      ),
    ),
  )
  return {
    faults: Effect.map(skippedNotes, (notes) =>
      actions
        .filter(({ name }) => notes.has(name))
        .map((action) => faultOf(action, notes.get(action.name)!, networkOf)),
    ),
    dismiss: (action) =>
      Effect.flatMap(skippedNotes, (notes) =>
        written.write("dismiss skipped blocks", (session) => lossNotes.remove(session, notes.get(action) ?? [])),
      ),
  }
})
