/*
 * Keeps a downgrade from leaving a ledger to be credited early. Release 0.5.0 lets no sink or action wait for confirmations:
 * it would never send the deliveries that wait, and it ignores the key of an action without a word.
 */
import { Effect } from "effect"
import { actionOf, WAITS_FOR_CONFIRMATIONS } from "../events.ts"
import { attempt, MaintenanceFailed } from "./error.ts"
import { column, useFile } from "./sqlite-file.ts"

/** An action counts as removed if other actions were still announced this much later. */
const GONE_AFTER_MS = 86_400_000

/** The actions whose last announcement says that they wait. One without `confirmations` renews only its other rows. */
export const WAITING_ACTIONS = `SELECT action FROM blockwatcher_known_actions k WHERE type = '${WAITS_FOR_CONFIRMATIONS}'
  AND known_until = (SELECT max(known_until) FROM blockwatcher_known_actions WHERE action = k.action)
  AND known_until > (SELECT max(known_until) FROM blockwatcher_known_actions) - ${GONE_AFTER_MS} ORDER BY action`

const WAITING_SINKS = "SELECT id FROM sinks WHERE definition ->> 'confirmations' IS NOT NULL ORDER BY id"

const RECIPIENTS = "SELECT DISTINCT sink FROM deliveries WHERE state = 'unconfirmed' ORDER BY sink"

/** A recipient, as messages name it. */
export const nameOf = (recipient: string): string =>
  actionOf(recipient) === null ? `sink "${recipient}"` : `action "${actionOf(recipient)}"`

/** Fails if a sink or an action has confirmations in a copy of the database, or if deliveries still wait for them. */
export const refuseWaits = Effect.fnUntraced(function* (database: string, copy: string) {
  const { native } = yield* useFile(copy)
  const read = (query: string) => attempt(`read the copy of ${database}`, () => column<string>(native, query))
  const sinks = yield* read(WAITING_SINKS)
  const actions = yield* read(WAITING_ACTIONS)
  const recipients = yield* read(RECIPIENTS)
  const causes = [
    ...sinks.map((id) => `sink "${id}" has confirmations`),
    ...actions.map((name) => `action "${name}" has confirmations`),
    ...recipients.map((recipient) => `matches wait for ${nameOf(recipient)}`),
  ]
  if (causes.length === 0) return
  const sentences = [
    `cannot downgrade ${database}: ${causes.join("; ")}`,
    "The previous release has no such wait, so it would credit payments early or lose them. Nothing was changed",
    "Start this version again, and take these steps in order",
    "First raise the confirmations in the config of each network that they serve to the longest of these waits",
    "Second, let what waits be delivered, until `blockwatcher status` lists nothing as unconfirmed",
    "Third, remove confirmations from each sink, also in its seed file or code",
    ...(actions.length > 0 ? ["Remove them from each action too, and run the program once with that action"] : []),
    "Then stop it, and run `downgrade` again",
  ]
  return yield* new MaintenanceFailed({ reason: sentences.join(". ") })
}, Effect.scoped)
