/* Keeps a downgrade from leaving 0.6.0 work that it would misread, so that it would send payments early, unasked or never. */
import { Effect, Predicate, Schema } from "effect"
import { Confirmations, confirmationsOn } from "../../model/confirmations.ts"
import type { NetworkDefinition, SinkDefinition } from "../../model/resource.ts"
import { covers } from "../../model/wait-order.ts"
import { actionOf } from "../events.ts"
import { JOURNAL_GAP_KEY } from "../operations/journal-gaps.ts"
import { attempt, MaintenanceFailed } from "./error.ts"
import { column, jsonIn, useFile } from "./sqlite-file.ts"
import { nameOf, WAITING_ACTIONS } from "./waits.ts"

type Native = Parameters<typeof column>[0]

const RECIPIENTS = "SELECT DISTINCT sink FROM deliveries WHERE state = 'unconfirmed' AND network = ? ORDER BY sink"

const JOURNAL_GAPS = "SELECT DISTINCT network FROM source_records WHERE record_key = ? ORDER BY network"

const BACKFILLS_BY_DATE = `SELECT monitor FROM rereads WHERE state = 'running' AND request ->> 'onlyRepeatsBeforeStart'
  ORDER BY monitor`

/** A recipient whose waiting matches 0.6.0 may release too early, because it only looks at the recipient's own wait. */
interface Hold {
  readonly network: string
  readonly recipient: string
  /** Whether that wait is known to be shorter than the network's. A network's default and an action's wait are not stored. */
  readonly isShorter: boolean
}

const holdsIn = (native: Native): ReadonlyArray<Hold> => {
  const sinks = new Map(jsonIn<SinkDefinition>(native, "sinks").map((sink) => [sink.id, sink]))
  const waitingActions = column(native, WAITING_ACTIONS)
  /** Null if the recipient gets nothing from the network, and undefined if it is an action that waits. */
  const waitOf = (recipient: string, network: string): Confirmations | null | undefined => {
    const action = actionOf(recipient)
    if (action !== null) return waitingActions.includes(action) ? undefined : 0
    return sinks.has(recipient) ? confirmationsOn(sinks.get(recipient)!.confirmations, network) : null
  }
  return jsonIn<NetworkDefinition>(native, "networks").flatMap(({ id: network, config }) => {
    const written = Predicate.hasProperty(config, "confirmations") ? config.confirmations : undefined
    const ofNetwork = Schema.is(Confirmations)(written) ? written : undefined
    return column(native, RECIPIENTS, network).flatMap((recipient): ReadonlyArray<Hold> => {
      const own = waitOf(recipient, network)
      if (own === null || ofNetwork === 0) return []
      if (own === undefined || ofNetwork === undefined) return [{ network, recipient, isShorter: own === 0 }]
      return covers(own, ofNetwork) ? [] : [{ network, recipient, isShorter: covers(ofNetwork, own) }]
    })
  })
}

/** A line for each wait in a backup that cannot be compared with its network's. A refusal would never end on a busy network. */
export const doubtfulHoldsIn = (native: Native): ReadonlyArray<string> =>
  holdsIn(native).map(
    ({ network, recipient }) =>
      `matches of network "${network}" wait for ${nameOf(recipient)}, and that release ignores the network's confirmations for them. ` +
      "If you have just raised those, run this version until these matches are delivered",
  )

/** Fails if a copy of the database has matches that wait for their network, a journal gap, or a running repeat by date. */
export const refuseOwedWork = Effect.fnUntraced(function* (database: string, copy: string) {
  const { native } = yield* useFile(copy)
  const steps = yield* attempt(`read the copy of ${database}`, () => [
    ...holdsIn(native)
      .filter(({ isShorter }) => isShorter)
      .map(
        ({ network, recipient }) =>
          `matches for ${nameOf(recipient)} wait for the confirmations of network "${network}", and would be sent early, so let them be delivered`,
      ),
    ...column(native, JOURNAL_GAPS, JOURNAL_GAP_KEY).map(
      (network) =>
        `network "${network}" has the fault journal_gap, which would be hidden, so follow its remedy in \`blockwatcher status\``,
    ),
    ...column(native, BACKFILLS_BY_DATE).map(
      (monitor) =>
        `the backfill of monitor "${monitor}" would also send matches from before its network's start, so let it finish or cancel it`,
    ),
  ])
  if (steps.length === 0) return
  const sentences = [
    `cannot downgrade ${database}: the previous release would misread work that is not finished. Nothing was changed`,
    `Start this version again, because ${steps.join("; ")}`,
    "Then stop it, and run `downgrade` again",
  ]
  return yield* new MaintenanceFailed({ reason: sentences.join(". ") })
}, Effect.scoped)
