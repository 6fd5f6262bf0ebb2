/*
 * The part of `explain` that says why a gate produced no match for a *hit*, which is an event that passed the predicate.
 *
 * For example, a threshold needs 3 transfers within 10 minutes, and the user asks about the second. The gate has stored
 * two hits in that window, so the answer is "The gate holds it: 2 of 3 hits".
 *
 * If the gate has a row for the hit, that row says what happened. If it has none, for example because the monitor was
 * created later, the hit is given to a real gate session with the earlier stored hits, to see what would have happened.
 * Old rows are pruned, so a missing row proves nothing, and the answer then says what is no longer known.
 */
import { Effect } from "effect"
import { formatDuration, formatTime } from "../../base/format.ts"
import { defang } from "../../base/defang.ts"
import { type GatedMatch, gateSession, newHit } from "../../rules/gates/evaluation.ts"
import { compareCursors, type Cursor, endOf, isAfter } from "../../model/cursor.ts"
import { UNSTARTED } from "../../rules/gates/alert-state.ts"
import type { Observation } from "../../rules/gates/observation.ts"
import { Storage, type StoredHit } from "../../storage/storage.ts"
import { type Finding, sentences } from "./explanation.ts"
import type { Explained, History, Unseen } from "./history.ts"
import { explainMissing, PRUNED } from "./matched.ts"

const MAX_HITS = 10_000

const GATE_PRUNED = "The gate's rows of this block are pruned, so what it did is no longer known; a backtest shows it."

const held = (...parts: Parameters<typeof sentences>): Finding => ({
  verdict: "HELD_BY_GATE",
  text: sentences(...parts),
})

const notCounted = (unseen: Unseen | null): string | null =>
  unseen && sentences(`The gate has not counted it: ${unseen.reason}.`, unseen.advice)

const keyText = ({ compiled: { gate } }: Explained, key: string): string =>
  gate!.gate.by === null ? "" : ` for the key ${defang(gate!.formatKey(key), 130)}`

/** Returns the highest count or total of any window that contains `own`. `hits` include it, in cursor order. */
const fullest = (hits: ReadonlyArray<StoredHit>, own: StoredHit, windowMs: number) => {
  let most = { count: 0, total: 0n }
  let first = 0
  let total = 0n
  const at = hits.indexOf(own)
  /** The hits in the window for each value of `distinct`. Without that, each hit has its own. */
  const values = new Map<unknown, number>()
  const change = (hit: StoredHit, by: 1 | -1) => {
    const value = hit.value ?? hit
    values.set(value, (values.get(value) ?? 0) + by)
    if (values.get(value) === 0) values.delete(value)
    total += BigInt(by) * (hit.amount ?? 0n)
  }
  for (const [i, hit] of hits.entries()) {
    change(hit, 1)
    while (hit.time - hits[first]!.time > windowMs) change(hits[first++]!, -1)
    const isFuller = hit.amount === undefined ? values.size >= most.count : total >= most.total
    if (first <= at && at <= i && isFuller) most = { count: values.size, total }
  }
  return most
}

/** Explains a hit of a `threshold`, `sum` or `max_once` gate that has no stored match. */
export const explainHit = Effect.fnUntraced(function* (monitor: Explained, history: History, match: GatedMatch) {
  const { cursor, time, revision } = match
  const { gate, windowMs } = monitor.compiled.gate!
  const session = { monitor: match.monitor, revision, key: match.gate.key }
  const stored = yield* (yield* Storage).gateHits(session, { from: time - windowMs, to: time + windowMs }, MAX_HITS)
  const own = stored.find(({ id }) => id === match.id)
  const hit = own ?? { ...newHit(Number.MAX_SAFE_INTEGER, match), consumedAt: null }
  const unseen = own === undefined ? history.unseenAt(cursor) : null
  const window = formatDuration(windowMs)
  const key = keyText(monitor, match.gate.key)

  if (own?.consumedAt) {
    const { value, consumedAt } = own
    const repeats = (other: StoredHit) =>
      other.value === value && isAfter(other.cursor, cursor) && !isAfter(other.cursor, consumedAt)
    if (value !== undefined && (!history.mayLack.matches || stored.some(repeats)))
      return held(`A later hit${key} has the same value of distinct, and counts in its place.`)
    if (gate.type !== "sum" || compareCursors(own.consumedAt, cursor) === 0)
      return history.mayLack.matches
        ? ({ verdict: "MATCHED", text: PRUNED } satisfies Finding)
        : held(`It is part of a total${key} that another event at its position took over the limit.`)
    const block = own.consumedAt.primary
    return held(
      `It is part of a total${key} that a later hit took over the limit. That hit, in block ${block}, is the match.`,
    )
  }

  const earlier = stored.filter((other) => other !== own && !isAfter(other.cursor, cursor))
  if (gate.type === "max_once") {
    const opener = earlier.find((other) => gateSession(gate, [other]).add(hit) === "discarded")
    if (opener !== undefined) {
      return held(
        `It is within the window of max_once${key}: a hit in block ${opener.cursor.primary} matched ${formatDuration(time - opener.time)} earlier, and hits are dropped for ${window}, until ${formatTime(opener.time + windowMs)}.`,
        notCounted(unseen),
      )
    }
  }
  const isOpen = ({ consumedAt }: StoredHit) => consumedAt === null || !isAfter(cursor, consumedAt)
  const passes =
    own === undefined && gateSession(gate, gate.type === "max_once" ? [] : earlier.filter(isOpen)).add(hit) !== "held"
  if (own === undefined && unseen === null && history.mayLack.gateRows) {
    // While the feed has all matches of the monitor, the lack of one shows that the gate did not pass it.
    return history.mayLack.matches
      ? { verdict: passes ? ("MATCHED" as const) : ("HELD_BY_GATE" as const), text: `It is a hit. ${GATE_PRUNED}` }
      : held("It is a hit, and no match of it is stored.", GATE_PRUNED)
  }
  if (passes) {
    const { verdict, text } = explainMissing(monitor, history, cursor)
    const unsure = unseen !== null && gate.type === "max_once" && "An earlier hit may keep it from passing the gate."
    return { verdict, text: sentences(text, unsure) }
  }

  const counted = [...(own === undefined ? earlier : stored.filter((other) => other !== own)).filter(isOpen), hit]
  const inOrder = counted.toSorted((a, b) => compareCursors(a.cursor, b.cursor) || a.pk - b.pk)
  const { count, total } = fullest(inOrder, hit, windowMs)
  const reached =
    gate.type === "sum"
      ? `the total${key} is ${total} in ${count} ${count === 1 ? "hit" : "hits"} within ${window}, and must be above ${gate.above}`
      : `${count} of ${"count" in gate ? gate.count : 1} ${hit.value === undefined ? "hits" : "different values"}${key} within ${window}`
  const isPartial = stored.length >= MAX_HITS || history.mayLack.gateRows
  return held(
    own === undefined ? `The gate would hold it: ${reached}.` : `The gate holds it: ${reached}.`,
    isPartial && "That counts only the newest hits that are stored.",
    unseen !== null && "Other hits that it has not seen are left out; a backtest counts them.",
    own === undefined && (notCounted(unseen) ?? "The gate has no row of it, so the network may have missed the event."),
  )
})

/** The state of a key at a cursor; null if it has none, or if that is pruned. */
const stateAt = Effect.fnUntraced(function* ({ definition, compiled }: Explained, key: string, cursor: Cursor) {
  const storage = yield* Storage
  const series = (yield* storage.alertSeries(definition.network)).find(
    ({ monitor, revision, endReason }) =>
      monitor === compiled.id && revision === compiled.matchRevision && endReason === null,
  )
  return series === undefined ? null : yield* storage.keyStateAt(definition.network, { series: series.id, key }, cursor)
})

const ABSENCE: Readonly<Partial<Record<Observation["signal"], string>>> = {
  restart: "A hit restarts the clock",
  open: "An opening event only starts the clock",
  close: "A hit stops the clock",
}

/** Explains an event that an `edge` or `absence` gate observes, and that has no stored match. */
export const explainObservation = Effect.fnUntraced(function* (
  monitor: Explained,
  history: History,
  { signal, key, cursor, isUpdate, isCritical }: Observation,
  matchId: string,
) {
  const { gate, lists } = monitor.compiled
  const unseen = history.unseenAt(cursor)
  const ofKey = keyText(monitor, key)
  if (signal !== "fire") {
    const keys = lists?.uses.find(({ path }) => path === "gate.keys")
    if (keys !== undefined && !lists!.views(keys).has(key, cursor.primary))
      return held(`The gate ignores events${ofKey}, which is not in list "${keys.list}".`)
    const rule = `the absence gate${ofKey}, which fires only after ${formatDuration(gate!.windowMs)} without a hit.`
    return held(`${ABSENCE[signal]} of ${rule}`, notCounted(unseen))
  }
  const state = yield* stateAt(monitor, key, cursor)
  if (state?.firing) {
    const { id, escalation, severity } = state.firing.alert
    if (matchId === (escalation ?? id)) return { verdict: "MATCHED", text: PRUNED } satisfies Finding
    if (isUpdate || (isCritical === true && severity === undefined)) return explainMissing(monitor, history, cursor)
    return held(
      `The alert${ofKey} was already ${severity ?? "firing"}, since block ${state.cursor.primary} (${formatTime(state.firing.time)}). It fires again only after it has resolved.`,
      gate!.repeatWhen !== undefined && "This event is no update, because repeat_when is false for it.",
      gate!.criticalWhen !== undefined &&
        severity === undefined &&
        "It does not make the alert critical, because critical_when is false for it.",
      notCounted(unseen),
    )
  }
  if (state !== null || unseen !== null || !history.mayLack.gateRows) {
    const { verdict, text } = explainMissing(monitor, history, cursor)
    return { verdict, text: sentences(text, unseen !== null && "An earlier hit may fire the alert in its place.") }
  }
  return history.mayLack.matches
    ? ({
        verdict: "MATCHED",
        text: `It fires the alert${ofKey}, unless that was firing already. ${GATE_PRUNED}`,
      } satisfies Finding)
    : held("It is a hit, and no match of it is stored.", GATE_PRUNED)
})

/** Why an absence without keys did not fire in a primary without events; null if that is not known. */
export const explainSilence = Effect.fnUntraced(function* (monitor: Explained, history: History, primary: number) {
  const { gate } = monitor.compiled
  if (gate?.gate.type !== "absence" || gate.gate.by !== null || history.unseenAt(endOf(primary)) !== null) return null
  const state = yield* stateAt(monitor, "", endOf(primary))
  if (state?.firing) return held(`The alert was already firing, since block ${state.cursor.primary}.`)
  if (state?.since == null || state.since === UNSTARTED) return null
  return held(
    `The absence was not long enough: its clock started at ${formatTime(state.since)}, so it fires in the first block after ${formatTime(state.since + gate.windowMs)}.`,
  )
})
