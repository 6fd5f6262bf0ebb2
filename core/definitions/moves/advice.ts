/* What operators are told about monitors that move to one network. */
import { firstFew, shellWord } from "../../base/text.ts"
import {
  compareCursors,
  type Cursor,
  isAfter,
  MAX_SECONDARY,
  maxCursor,
  minCursor,
  nextOf,
} from "../../model/cursor.ts"
import { OUTBOX_SINK } from "../../storage/events.ts"
import { idOf } from "../catalog/monitor-table.ts"
import type { Arrival } from "./arrivals.ts"
import type { Position } from "./position.ts"
import type { Past } from "./past.ts"

export interface Move extends Arrival {
  readonly past: Past
  readonly position: Position
  /** The monitors that it replaces, and that keep running. */
  readonly leftRunning: ReadonlyArray<string>
  /** The names of the actions that get its matches. */
  readonly actions: ReadonlyArray<string>
  /** If its payments count once: the cursor after which a reorg can still replace what its former networks have read. */
  readonly unfinalAfter: Cursor | null
  /** Whether only the configs say that the networks read one stream. That stream may have begun again. */
  readonly mayBeRecreated: boolean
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

const unidentifiedOf = (moves: ReadonlyArray<Move>) => moves.flatMap(({ past }) => past.unidentified ?? [])

export const repetitionText = (moves: ReadonlyArray<Move>): string => {
  const { network, position } = moves[0]!
  const former = named(
    "network",
    moves.flatMap(({ past }) => past.networks),
  )
  const isUncertain = position.after === null || unidentifiedOf(moves).length > 0
  const cause = position.isUnanswered ? ". Its nodes did not answer, so its first block is unknown" : ""
  const gap = position.after === null ? ". Or it may skip blocks" : ""
  return `network "${network.id}" ${isUncertain ? "may" : "would"} read blocks again whose matches ${monitorsOf(moves)} delivered on ${former}, so those matches come twice, under different ids${cause}${gap}`
}

/** Says how these monitors can move without repeating or missing a block. */
const safeStartText = (moves: ReadonlyArray<Move>): string => {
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

const IF_RECREATED =
  "If the stream was recreated, a later start would skip its new events, so keep the start. Then resume a network that this move has paused, or delete the monitors and create them under new ids in a later change"

/** Says how to end a refusal or a hold. It names no start while `chain` can still tell whether that is of another chain. */
export const remedyText = (moves: ReadonlyArray<Move>): string => {
  if (moves[0]!.mayBeRecreated) return `${IF_RECREATED}. Otherwise do the following. ${safeStartText(moves)}`
  const unknown = unidentifiedOf(moves)
  if (unknown.length === 0) return safeStartText(moves)
  const cause = `The nodes of ${named("network", unknown)} did not tell which chain they serve`
  const otherwise = "If the chains differ, you can resume a network that this move has paused"
  const { network, position } = moves[0]!
  // A network that has begun to read can no longer change its `chain`.
  return unknown.includes(network.id) && position.stored === null
    ? `${cause}, so set \`chain\` in network "${network.id}". ${otherwise}`
    : `${cause}. ${otherwise}. Do the following only if the chain is the same. ${safeStartText(moves)}`
}

/** The advice for a change that was refused, after which the former networks read on. */
export const pauseFirstText = (moves: ReadonlyArray<Move>): string => {
  const running = moves.flatMap(({ leaves }) => leaves)
  return running.length === 0 || unidentifiedOf(moves).length > 0
    ? ""
    : `. That block rises with each new match, so you may have to pause ${named("network", running)} during the change. A paused network retracts nothing, so resume it before you delete it`
}

/** Warns if a network begins after blocks that its monitors' former networks have read before they were final. */
export const unfinalWarnings = (moves: ReadonlyArray<Move>): ReadonlyArray<string> => {
  const { network, position } = moves[0]!
  const exposed = moves.filter(({ unfinalAfter }) => unfinalAfter !== null)
  if (exposed.length === 0 || position.after === null) return []
  // The start must not repeat a match that counts by itself.
  const safe = moves.map(({ past, unfinalAfter }) => (unfinalAfter ? past.paymentsAfter : past.matchedTo))
  const first = safe.reduce(maxCursor, exposed.map(({ unfinalAfter }) => unfinalAfter!).reduce(minCursor))
  if (!isAfter(position.after, first)) return []
  const former = named(
    "network",
    exposed.flatMap(({ leaves }) => leaves),
  )
  return [
    `network "${network.id}" begins after blocks that ${former} read without confirmations, and that may not be final. If a reorg replaces them, an orphaned payment of ${monitorsOf(exposed)} can stay credited, and one that is mined again is missed. Before the new network reads, set its start to ${startAfter(first)}. If it is too late for that, keep ${former} until those blocks are final, and then backfill from block ${nextOf(first)}`,
  ]
}

/** Says how to find the orphans that a monitor's ledgers hold from a block on. */
const orphansText = ({ network, sinks, actions }: Move, from: number): string => {
  const ledgers = [
    ...actions.map((name) => `--action ${shellWord(name)}`),
    ...sinks.filter((sink) => sink !== OUTBOX_SINK).map((sink) => `--sink ${sink} --rows FILE`),
  ]
  const commands = ledgers.map(
    (ledger) => `\`blockwatcher reconcile --network ${network.id} ${ledger} --from ${from}\``,
  )
  return commands.length === 0 ? "" : `. That removes no orphan, so then check each ledger: ${firstFew(commands, 5)}`
}

export const gapText = (move: Move): string => {
  const { entry, network, sinks, past, unfinalAfter } = move
  const from = nextOf(unfinalAfter ?? past.readTo)
  const command = `blockwatcher backfill ${idOf(entry)} --from ${from}${sinks.map((sink) => ` --sink ${sink}`).join("")}`
  return unfinalAfter === null
    ? `monitor "${idOf(entry)}" misses the blocks from ${from} on that network "${network.id}" has passed. To get their matches, run \`${command}\``
    : `network "${network.id}" has not read the blocks from ${from} on for monitor "${idOf(entry)}", and a reorg can change what its former network found in them. Once they are final, run \`${command}\`${orphansText(move, from)}`
}
