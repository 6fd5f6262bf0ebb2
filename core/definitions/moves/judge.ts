/*
 * A match's id holds its network. So if a monitor has delivered a payment of block 100, and moves to another network of
 * that chain which starts at block 90, a ledger credits the payment again. The API refuses such a change. Seeds and a
 * program's `resources` must still be stored, so there the move is held: its network is paused until the start is safe.
 */
import { Effect } from "effect"
import { skippedOfMonitor } from "../../flow/pipeline/skipped.ts"
import { isAfter, nextOf } from "../../model/cursor.ts"
import { OUTBOX_SINK } from "../../storage/events.ts"
import type { SeedRecord } from "../../storage/stored.ts"
import type { CheckedSet } from "../check/definitions.ts"
import { listsInUseBy } from "../check/lists.ts"
import { actionsOf, reportsPayments } from "../warnings/counted-once.ts"
import { Conflict } from "../error.ts"
import { idOf, trackedOf } from "../catalog/monitor-table.ts"
import type { Deleted } from "../seeds/prune.ts"
import { gapText, type Move, pauseFirstText, remedyText, repetitionText, unfinalWarnings } from "./advice.ts"
import { type Arrival, findArrivals } from "./arrivals.ts"
import { findPosition, type Position } from "./position.ts"
import type { MoveParts } from "./parts.ts"
import { heldMoveRecord } from "./notes.ts"
import { BEFORE_ALL, makePastReader } from "./past.ts"
import { requireNoPausedPayments } from "./paused-payments.ts"
import { findUnfinal } from "./unfinal.ts"

/**
 * What a move leads to. With `Messages` and `Payments`, matches repeat, but only people read them, or all have the
 * ids of their payments. With `Doubles`, a ledger gets them twice. With `UnknownStart`, the new network has not told its
 * first block, so it may repeat or skip some.
 */
type Outcome = "Seamless" | "Gap" | "Messages" | "Payments" | "Doubles" | "UnknownStart"

/** Whether a monitor will reach only destinations and the log. Without sinks, a ledger may read it from the feed. */
const isForPeople = ({ sinks: registry, plugins }: MoveParts, set: CheckedSet, { sinks }: Arrival): boolean =>
  sinks.length > 0 &&
  sinks.every((id) => {
    const sink = set.sinks.find(({ definition }) => definition.id === id) ?? registry.get(id)
    const module = sink?.definition.module ?? ""
    return module === "log" || plugins.sink(module)?.destination === true
  })

/** Whether a monitor reports payments, and has no action that would apply one of them again after its move. */
const countsPayments = ({ catalog }: MoveParts, { entry, sinks, formerIds }: Arrival): boolean => {
  const id = idOf(entry)
  const actions = actionsOf(catalog, id)
  // An action that is named after a renamed monitor has no records under its new name.
  const countsOnce =
    actions.length > 0 && actions.every(({ name, standing }) => standing && (formerIds.length === 0 || name !== id))
  return reportsPayments(entry) && (countsOnce || !sinks.includes(OUTBOX_SINK))
}

const outcomeOf = (parts: MoveParts, set: CheckedSet, move: Move): Outcome => {
  const { catalog } = parts
  const { entry, past, leaves, position, isHeld } = move
  const continues = leaves.length > 0 || catalog.seeds.moves.held.has(idOf(entry))
  // A network whose first block is unknown may also skip blocks, and no fault could name them.
  const isUnknown = position.after === null && (position.isUnanswered || isHeld)
  if (isUnknown && continues && !isForPeople(parts, set, move)) return "UnknownStart"
  const after = position.after ?? BEFORE_ALL
  if (!isAfter(past.matchedTo, after)) {
    // A network that begins right after blocks which are not final misses what a reorg puts into them.
    const misses = move.unfinalAfter === null ? isAfter(after, past.readTo) : !isAfter(past.readTo, after)
    return continues && misses ? "Gap" : "Seamless"
  }
  if (isForPeople(parts, set, move)) return "Messages"
  // Marks are inherited only within a chain that is known.
  const lacksMarks = (past.unidentified ?? []).length > 0 && listsInUseBy(entry).size > 0
  return countsPayments(parts, move) && !isAfter(past.paymentsAfter, after) && !lacksMarks ? "Payments" : "Doubles"
}

/** The moves among these arrivals, grouped by their network. */
const findMoves = Effect.fnUntraced(function* (
  parts: MoveParts,
  set: CheckedSet,
  arrivals: ReadonlyArray<Arrival>,
  deleted: Deleted,
) {
  const { monitors } = parts.catalog
  const pastOf = makePastReader(parts)
  const moves: Array<Move> = []
  for (const [network, own] of Map.groupBy(arrivals, (arrival) => arrival.network)) {
    let position: Position | undefined
    for (const arrival of own) {
      const past = yield* pastOf(arrival)
      if (past === null) continue
      // Otherwise a later restart would end the pause at the head of that time, and pass over the blocks in between.
      position ??= yield* findPosition(
        parts,
        network,
        own.some(({ isHeld }) => isHeld),
      )
      const leftRunning = arrival.formerIds.filter(
        (id) => monitors.get(id)?.stored.definition.enabled && !deleted.monitor.has(id),
      )
      const isLedger = countsPayments(parts, arrival) && !isForPeople(parts, set, arrival)
      const unfinalAfter = isLedger ? yield* findUnfinal(parts, arrival, past) : null
      const actions = actionsOf(parts.catalog, idOf(arrival.entry)).map(({ name }) => name)
      const mayBeRecreated = parts.plugins.source(network.module)?.chainOf === undefined
      moves.push({ ...arrival, past, position, leftRunning, actions, unfinalAfter, mayBeRecreated })
    }
  }
  return Map.groupBy(moves, ({ network }) => network).values()
})

/** A monitor's skipped blocks, with those that its move passes over. They are a fault until a backfill has read them. */
const withGap = (move: Move) => {
  const { entry, past, position } = move
  const from = nextOf(move.unfinalAfter ?? past.readTo)
  const to = position.after!.primary
  const gap = { from, to, count: to - from + 1, code: "move_unread", reason: gapText(move) } as const
  const tracked = trackedOf(entry)
  return { id: idOf(entry), tracked, skipped: [...(tracked ? skippedOfMonitor(tracked).skipped : []), gap] }
}

const COUNTED_ONCE =
  "Each has its `payment`, which `Action.whileStanding` and `receive` count once. But those blocks are read with the current definition, so a payment that an earlier one left out may now be credited"

/**
 * Judges the arrivals of a change. Returns its warnings, the API's reasons to refuse it, the gaps and notes to store,
 * and the former networks that must still watch for reorgs.
 */
export const judgeMoves = Effect.fnUntraced(function* (
  parts: MoveParts,
  set: CheckedSet,
  deleted: Deleted,
  arrivals: ReadonlyArray<Arrival>,
) {
  const { catalog } = parts
  const warnings: Array<string> = []
  const refusals: Array<string> = []
  const gaps: Array<ReturnType<typeof withGap>> = []
  const unfinal = new Map<string, string>()
  const notes = new Map<string, SeedRecord>()
  for (const id of arrivals.map(({ entry }) => idOf(entry)))
    if (catalog.seeds.moves.held.has(id)) notes.set(id, heldMoveRecord(id, null))
  const isAbandoned = (id: string) =>
    catalog.effectiveSinks(catalog.monitors.get(id)!.stored.definition).includes(OUTBOX_SINK) &&
    actionsOf(catalog, id).length === 0

  for (const moves of yield* findMoves(parts, set, arrivals, deleted)) {
    const outcomes = new Map(moves.map((move) => [move, outcomeOf(parts, set, move)]))
    const { Gap = [], Messages, Payments } = Object.groupBy(moves, (move) => outcomes.get(move)!)
    const unsafe = moves.filter((move) => outcomes.get(move) === "Doubles" || outcomes.get(move) === "UnknownStart")
    warnings.push(...Gap.map(gapText))
    for (const move of Gap) if (!isForPeople(parts, set, move)) gaps.push(withGap(move))
    if (Messages) warnings.push(repetitionText(Messages))
    if (Payments) warnings.push(`${repetitionText(Payments)}. ${COUNTED_ONCE}`)
    if (unsafe.length === 0) {
      for (const text of unfinalWarnings(moves)) {
        warnings.push(text)
        for (const id of moves.flatMap(({ unfinalAfter, leaves }) => (unfinalAfter ? leaves : [])))
          unfinal.set(id, text)
      }
      continue
    }
    // The start must also suit the monitors that repeat nothing, or they would miss blocks.
    const concerned = [...new Set([...unsafe, ...moves.filter(({ leaves }) => leaves.length > 0)])]
    const text = `${repetitionText(unsafe)}. ${remedyText(concerned)}`
    warnings.push(`network "${moves[0]!.network.id}" is paused: ${text}`)
    if (!unsafe.every(({ isHeld }) => isHeld)) refusals.push(text + pauseFirstText(unsafe))
    for (const { entry, network, formerIds, leftRunning, past } of unsafe) {
      const note = {
        network: network.id,
        formerIds,
        abandoned: leftRunning.filter(isAbandoned),
        readTo: past.readTo,
        text,
      }
      notes.set(idOf(entry), heldMoveRecord(idOf(entry), note))
    }
  }
  return { warnings, refusals, gaps, unfinal, notes: [...notes.values()] }
})

/** Refuses a change by which a ledger would get matches twice, or keep an orphan. Returns the warnings about other moves. */
export const checkMoves = Effect.fnUntraced(function* (parts: MoveParts, set: CheckedSet, deleted: Deleted) {
  const { warnings, refusals } = yield* judgeMoves(parts, set, deleted, findArrivals(parts, set, deleted))
  if (refusals.length > 0) return yield* new Conflict({ reason: refusals.join("; ") })
  yield* requireNoPausedPayments(parts, deleted.network)
  return warnings
})
