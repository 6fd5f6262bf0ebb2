/* What operators are told about monitors that move to one network. */
import { firstFew } from "../../base/text.ts"
import { compareCursors, type Cursor, isAfter, MAX_SECONDARY, minCursor, nextOf } from "../../model/cursor.ts"
import { idOf } from "../monitor-table.ts"
import type { Arrival } from "./arrivals.ts"
import type { Position } from "./networks.ts"
import type { Past } from "./past.ts"

export interface Move extends Arrival {
  readonly past: Past
  readonly position: Position
  /** The monitors that it replaces, and that keep running. */
  readonly leftRunning: ReadonlyArray<string>
}

const named = (kind: "monitor" | "network", all: ReadonlyArray<string>): string => {
  const ids = [...new Set(all)]
  return `${ids.length === 1 ? kind : `the ${kind}s`} ${firstFew(ids, 5, (id) => `"${id}"`)}`
}

const monitorsOf = (moves: ReadonlyArray<Move>): string =>
  named(
    "monitor",
    moves.map(({ entry }) => idOf(entry)),
  )

/** The value of `start` with which a network reads on after a cursor. Only a checkpoint can begin within a block. */
const startAfter = (cursor: Cursor): string =>
  cursor.secondary === MAX_SECONDARY ? `${nextOf(cursor)}` : JSON.stringify(cursor)

export const repetitionText = (moves: ReadonlyArray<Move>): string => {
  const { network, position } = moves[0]!
  const former = named(
    "network",
    moves.flatMap(({ past }) => past.networks),
  )
  return `network "${network.id}" ${position.after === null ? "may" : "would"} read blocks again whose matches ${monitorsOf(moves)} delivered on ${former}, so those matches come twice, under different ids`
}

/** Says how these monitors can move without repeating or missing a block. */
export const safeStartText = (moves: ReadonlyArray<Move>): string => {
  const { network, position } = moves[0]!
  const first = moves.map(({ past }) => past.readTo).reduce(minCursor)
  const byStart = Map.groupBy(moves, ({ past }) => startAfter(isAfter(past.matchedTo, first) ? past.readTo : first))
  const canStart = position.stored === null || compareCursors(position.stored, first) === 0
  const steps = Array.from(byStart, ([start, some]) =>
    canStart && start === startAfter(first)
      ? `In network "${network.id}", set start to ${start}`
      : `Move ${monitorsOf(some)} to a new network instead, and set its start to ${start}`,
  )
  const left = moves.flatMap(({ leftRunning }) => leftRunning)
  const deletion = left.length === 0 ? [] : [`Delete ${named("monitor", left)}, or later events match twice too`]
  return [...deletion, ...steps].join(". ")
}

/** The advice for a change that was refused, after which the former networks read on. */
export const pauseFirstText = (moves: ReadonlyArray<Move>): string => {
  const running = moves.flatMap(({ leaves }) => leaves)
  return running.length === 0
    ? ""
    : `. That block rises with each new match, so you may have to pause ${named("network", running)} during the change`
}

export const gapText = ({ entry, network, sinks, past }: Move): string => {
  const from = nextOf(past.readTo)
  const command = `blockwatcher backfill ${idOf(entry)} --from ${from}${sinks.map((sink) => ` --sink ${sink}`).join("")}`
  return `monitor "${idOf(entry)}" misses the blocks from ${from} on that network "${network.id}" has passed. To get their matches, run \`${command}\``
}
