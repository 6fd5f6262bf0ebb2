/* Brings one destination up to date with its alerts about faults. */
import { hash } from "node:crypto"
import { Clock, Effect } from "effect"
import { backoff } from "../../../base/backoff.ts"
import { isBlocked, retryAfterOf } from "../../../flow/delivery/attempts.ts"
import { refreshDirectly, sendDirectly } from "../../../flow/delivery/sink-calls.ts"
import type { Match } from "../../../model/sink-event.ts"
import type { SinkRuntime } from "../../../flow/sinks/sink-handle.ts"
import type { Engine } from "../../../runtime/engine/engine.ts"
import { type FaultAlert, isNotice } from "./alert.ts"
import { messageOf } from "./message.ts"
import type { Held } from "./store.ts"

const FIRST_RETRY_MS = 5_000
const LONGEST_RETRY_MS = 60_000
const REFRESH_EVERY_MS = 60_000

/**
 * Builds the item that a sink is given for a fault or a notice. A fault looks like the alert of a monitor, and a notice
 * like a plain match.
 */
const itemOf = (alert: FaultAlert, publicUrl: string | undefined) => {
  const { id, group, since, end, report, receipt } = alert
  const message = messageOf(alert, publicUrl)
  const { monitor, network } = message
  const match: Match = isNotice(alert)
    ? { id, monitor, network, event: { kind: "notice", text: message.text } }
    : {
        id: end === undefined ? id : hash("sha256", `${id} resolved`, "hex"),
        monitor,
        network,
        event: { kind: "fault", cause: report.cause, text: report.text, remedy: report.remedy },
        alert: { id, key: group, since: Math.floor(since / 1000), status: end === undefined ? "firing" : "resolved" },
      }
  return { key: id, matches: [match], message, receipt }
}

const urgencyOf = ({ alert }: Held): number =>
  alert.end !== undefined ? 0 : alert.report.severity === "critical" ? 2 : 1

/**
 * Makes the function that sends one destination its alerts about faults, and its notices.
 * @param store runs after each delivery
 */
export const makeSend = (held: Set<Held>, { sinks, publicUrl }: Engine["Service"], store: Effect.Effect<unknown>) => {
  const refreshedAt = new WeakMap<SinkRuntime, number>()

  /**
   * Tries once to send an alert, and schedules a retry if that fails. Returns whether the next alert is worth an
   * attempt.
   */
  const attempt = Effect.fnUntraced(function* (one: Held, runtime: SinkRuntime) {
    const { alert } = one
    one.attempts++
    const sent = yield* sendDirectly(runtime, itemOf(alert, publicUrl), one.attempts)
    const handle = sinks.handle(alert.sink)
    if (handle.runtime === runtime && (sent._tag === "Sent" || isBlocked(sent))) {
      handle.blocked = sent._tag === "Sent" ? null : sent.reason
    }
    if (sent._tag === "Sent") {
      if (alert.end !== undefined) held.delete(one)
      else one.alert = { ...one.alert, isDelivered: true, receipt: sent.receipt, receivers: runtime.receivers }
      yield* store
      const what = isNotice(alert) ? "a notice" : alert.end === undefined ? "a fault" : "the end of a fault"
      yield* Effect.logInfo(`sent ${what}: ${alert.report.title}`)
      return true
    }
    if (one.nextAttemptAt === 0) yield* Effect.logWarning(`could not send a fault; trying again: ${sent.reason}`)
    const waitMs = Math.max(retryAfterOf(sent) ?? 0, backoff(FIRST_RETRY_MS, LONGEST_RETRY_MS, one.attempts))
    one.nextAttemptAt = (yield* Clock.currentTimeMillis) + waitMs
    return sent._tag === "Permanent" || sent._tag === "TooLarge"
  })

  /**
   * Sends a destination's due alerts, the most urgent first, and renews the open ones from time to time.
   * @param isWanted whether an alert that has not been delivered should still be
   */
  return Effect.fnUntraced(function* (
    runtime: SinkRuntime,
    alerts: ReadonlyArray<Held>,
    isWanted: (alert: FaultAlert) => boolean,
  ) {
    const now = yield* Clock.currentTimeMillis
    for (const one of alerts.toSorted((a, b) => urgencyOf(b) - urgencyOf(a))) {
      // A pager would open an incident that nothing ends, so it gets only a notice that is meant to wake somebody.
      const isForChats = isNotice(one.alert) && one.alert.report.severity !== "critical"
      if (isForChats && runtime.receivers !== undefined) held.delete(one)
      // An attempt without an answer may have opened an incident, so every alert is resolved.
      const hasNews = one.alert.end !== undefined || (!one.alert.isDelivered && isWanted(one.alert))
      if (hasNews && held.has(one) && one.nextAttemptAt <= now && !(yield* attempt(one, runtime))) return
    }
    if (now - (refreshedAt.get(runtime) ?? -Infinity) < REFRESH_EVERY_MS) return
    refreshedAt.set(runtime, now)
    const receipts = alerts.flatMap(({ alert }) => (alert.end || alert.receipt === undefined ? [] : [alert.receipt]))
    const failure = receipts.length === 0 ? null : yield* refreshDirectly(runtime, receipts)
    if (failure !== null)
      yield* Effect.logWarning(`alerts about faults are not refreshed; check the receiver: ${failure.reason}`)
  })
}
