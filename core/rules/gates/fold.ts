/*
 * The state machine of the gates `edge` and `absence`. Each key of a monitor is in one of three states:
 *
 *   state    stored as        it ends when
 *   quiet    neither field    an observation fires the alert (`edge`) or starts the clock (`absence`)
 *   waiting  `since` is set   the time runs out (`expire`), or an observation stops or restarts the clock
 *   firing   `firing` is set  an observation resolves the alert, or its series ends (`close`)
 *
 * With `criticalWhen`, a firing alert can escalate once. That is a change of state too.
 *
 * Invariants:
 * - It does no I/O. `take` returns states and matches together, for the caller to store in one transaction.
 * - An observation at or before a key's stored `seen` is ignored, so reading a block again changes nothing.
 * - When a later observation changes a state, the old row stays with `until`, so that a rollback can restore it.
 * - Every sink that got the firing match or the escalation, and still exists, gets the resolution.
 */
import { hash } from "node:crypto"
import { type Clock, Struct } from "effect"
import type { BlockTime } from "../../model/block-time.ts"
import { compareCursors, type Cursor, endOf, formatCursor, isAfter } from "../../model/cursor.ts"
import type { JsonObject } from "../../model/fields.ts"
import { incidentKey } from "../../model/incident.ts"
import { type Alert, encodePayload, type Match } from "../../model/sink-event.ts"
import {
  type Firing,
  type KeyState,
  type Reminder,
  type Series,
  type StateChanges,
  announcementOf,
  nameOfKey,
  nextReminder,
  remindedAt,
} from "./alert-state.ts"
import type { CompiledGate, KeyLists, Observation } from "./observation.ts"
import type { NewMatch } from "./emission.ts"
import { divideSinks, type Silences } from "./silences.ts"

/** A series that has not ended, with its gate. */
export interface OpenSeries extends Series {
  readonly gate: CompiledGate
  readonly keyLists: KeyLists | null
  listVersion: number
  /**
   * The version of the lists that the active keys were tested with. It is not stored, because a rollback makes keys
   * active again.
   */
  testedVersion: number
  /** A lower bound for the `since` of the waiting keys. It saves asking the database for every block. */
  oldestSince: number
  /** A lower bound for the `remindedAt` of the firing keys. */
  oldestReminded: number
  /**
   * The end of the monitor's last unread gap, in ms. No clock counts the time before it. If an event in the gap may have
   * closed a key, its clock does not run at all.
   */
  unread?: { readonly until: number; readonly mayHaveClosed: boolean }
  /**
   * The sinks for whose silence firing keys may be waiting, or null until that is read. It saves asking the database
   * for every block.
   */
  silenced: Set<string> | null
  /** The exceptions to `silenced`: firing keys that only a silence of keys holds, with the sinks that missed them. */
  silencedKeys?: ReadonlyMap<AlertOfKey, ReadonlyArray<string>>
}

/** What routes and silences know of an alert. */
export interface AlertOfKey {
  readonly key: string
  readonly severity: Alert["severity"]
}

export const alertOfKey = ({ key, firing }: KeyState): AlertOfKey => ({ key, severity: firing!.alert.severity })

/** What one transaction stores. */
export interface Changes {
  readonly matches: ReadonlyArray<NewMatch>
  readonly states?: StateChanges | undefined
}

/** Who gets the matches of each monitor. */
export interface Recipients {
  /** The sinks of a monitor's matches at a severity, or null if the monitor was deleted or disabled. */
  readonly sinksOf: (monitor: string, severity?: Alert["severity"]) => ReadonlyArray<string> | null
  /** The sinks that a monitor lists itself, without those of routes. */
  readonly ownSinksOf: (monitor: string) => ReadonlyArray<string>
  /** The silences that hold at a time in ms; null if there are none. */
  readonly silencesAt: (now: number) => Silences | null
  /** Whether all matches of a monitor are critical. */
  readonly isCritical: (monitor: string) => boolean
  readonly isDestination: (sink: string) => boolean
  readonly hasSink: (sink: string) => boolean
}

type Shown = { readonly id: string; readonly event: JsonObject }

const EMPTY = { since: null, opened: null, firing: null, until: null }

const seconds = (ms: number): number => Math.floor(ms / 1000)
const idOf = (...parts: ReadonlyArray<string | number>): string => hash("sha256", JSON.stringify(parts), "hex")
const union = (...lists: ReadonlyArray<ReadonlyArray<string>>): ReadonlyArray<string> => [...new Set(lists.flat())]
const rowName = (state: KeyState): string => `${formatCursor(state.cursor)} ${nameOfKey(state)}`

/** Whether a state ends with the departure of a member. Members may share a key, which then belongs to the one that fired it. */
const belongsTo = ({ gate: { gate } }: OpenSeries, { opened, firing }: KeyState, departure: Observation): boolean => {
  if (gate.by?.trim() === "key") return true
  const member = (opened ?? firing?.event)?.["key"]
  return member !== undefined && member === departure.show()?.event["key"]
}

/** The id and event of an observation, or null if a value of the event has left its list since. */
const listedEvent = ({ keyLists }: OpenSeries, observation: Observation): Shown | null => {
  const shown = observation.show()
  return shown === null || keyLists?.hasEvent(shown.event) === false ? null : shown
}

const isEscalating = ({ firing }: KeyState, { isCritical }: Observation): boolean =>
  isCritical === true && firing !== null && firing.alert.severity === undefined

/** A block at whose end something is due. */
export type DueBlock = BlockTime & { readonly time: number }

const blockOf = ({ primary, hash, time }: DueBlock) => ({ number: primary, hash, timestamp: seconds(time) })

/** The rules of `edge` and `absence`. It turns observations into rows and matches, which the caller stores. */
export class Fold {
  readonly #network: string
  readonly #sinks: Recipients
  readonly #clock: Clock.Clock
  #stored: ReadonlyMap<string, KeyState> = new Map()
  /** The newest rows of the keys that `load` was called for. */
  #current = new Map<string, KeyState>()
  /** The ids of the stored matches that the observations may repeat. */
  #committed: ReadonlySet<string> = new Set()
  readonly #put = new Map<string, KeyState>()
  readonly #remove: Array<KeyState> = []
  readonly #reminders: Array<Reminder> = []
  readonly #matches: Array<NewMatch> = []

  constructor(network: string, sinks: Recipients, clock: Clock.Clock) {
    this.#network = network
    this.#sinks = sinks
    this.#clock = clock
  }

  /** Sets the stored states of the keys that are observed next, and for late observations the matches around them. */
  load(states: ReadonlyArray<KeyState>, matches: ReadonlyArray<Match> = []): void {
    this.#committed = new Set(matches.map(({ id }) => id))
    this.#stored = new Map(states.map((state) => [nameOfKey(state), state]))
    this.#current = new Map(this.#stored)
  }

  get hasChanges(): boolean {
    return this.#put.size + this.#matches.length > 0
  }

  /** Returns the changes since the last call. */
  take(): Changes {
    const put = [...this.#put.values()]
    this.#put.clear()
    const matches = this.#matches.splice(0)
    return put.length === 0
      ? { matches }
      : { matches, states: { put, remove: this.#remove.splice(0), reminders: this.#reminders.splice(0) } }
  }

  /** Adds a match of another kind, so that all stay in order. */
  pass(match: NewMatch): void {
    this.#matches.push(match)
  }

  /** Starts the clock of an expected key. */
  start(series: OpenSeries, key: string, cursor: Cursor, since: number): void {
    this.#write(series, { ...EMPTY, series: series.id, key, cursor, seen: cursor, since })
  }

  /** Whether `observe` would ignore an observation because its key has a newer one, and no firing alert. */
  isOvertaken(series: OpenSeries, { key, cursor }: Observation): boolean {
    const stored = this.#stored.get(nameOfKey({ series: series.id, key }))
    return stored?.firing === null && isAfter(stored.seen, cursor)
  }

  observe(series: OpenSeries, given: Observation): void {
    let isUndecodable = false
    const show = () => {
      const shown = given.show()
      isUndecodable = shown === null
      return shown
    }
    const observation = { ...given, show }
    const { key, cursor } = observation
    if (series.keyLists?.hasKey(key) === false) return
    // A key that left and is back has missed observations. It starts afresh when its series applies that change.
    if (series.keyLists?.wasRemovedAfter(key, series.listVersion) === true) return
    const name = nameOfKey({ series: series.id, key })
    const stored = this.#stored.get(name)
    // Compared with the stored row, because several new observations may share a cursor.
    if (stored === undefined ? series.expectsKeys : !isAfter(cursor, stored.seen)) return
    const last = this.#current.get(name) ?? { ...EMPTY, series: series.id, key, cursor, seen: cursor }
    const news =
      last.firing !== null && observation.isUpdate && !isEscalating(last, observation)
        ? listedEvent(series, observation)
        : null
    if (news !== null)
      return this.#remind(series, { ...last, seen: cursor }, { ...observation, ...news, id: this.#usableId(news.id) })
    const next = { ...last, ...this.#step(series, last, observation), cursor, seen: cursor }
    // The key must not count this event as seen, or it would ignore it when a recheck brings it again.
    if (isUndecodable) return
    const isChanged = next.since !== last.since || next.firing !== last.firing || next.opened !== last.opened
    const order = compareCursors(last.cursor, cursor)
    if (order < 0 && isChanged) this.#write(series, { ...last, until: cursor.primary })
    // A late observation before a firing absence: a hit replaces its row, and an opening event gets a row before it.
    if (order > 0 && isChanged) {
      this.#put.delete(rowName(last))
      this.#remove.push(last)
    } else if (order > 0) this.#write(series, { ...next, firing: null, until: last.cursor.primary })
    const newest = isChanged ? next : { ...last, seen: cursor }
    this.#current.set(name, newest)
    this.#write(series, newest)
  }

  /** Fires the absence of a waiting key at the end of a block. */
  expire(series: OpenSeries, last: KeyState, block: DueBlock): void {
    const { key, since, opened } = last
    const cursor = endOf(block.primary)
    // A late hit may resolve it while the block is partly stored, and it is then due again, even with the same `since`.
    // The cursor at which the clock started tells the two apart.
    const id = idOf("absence", this.#network, series.monitor, block.primary, block.hash, key, formatCursor(last.cursor))
    const event = { kind: "absence", since: seconds(since!), opened, block: blockOf(block) }
    const next = {
      ...last,
      cursor,
      firing: this.#fire(series, { key, cursor, time: block.time }, since!, { id, event }),
    }
    this.#write(series, { ...last, until: block.primary })
    this.#write(series, next)
    if (this.#current.has(nameOfKey(next))) this.#current.set(nameOfKey(next), next)
  }

  /** Adds a reminder of a firing alert at the end of a block. */
  remind(series: OpenSeries, last: KeyState, block: DueBlock): void {
    const firing = last.firing!
    this.#remind(series, last, {
      id: idOf("reminder", firing.alert.id, nextReminder(firing), block.primary, block.hash),
      event: series.gate.gate.type === "absence" ? { ...firing.event, block: blockOf(block) } : firing.event,
      cursor: endOf(block.primary),
      time: block.time,
      isUpdate: false,
    })
  }

  /** Resolves an alert of an ended series, at the cursor and with the event of its firing match. */
  close(series: Series, state: KeyState): void {
    const { alert, event, time, sinks, unsent } = state.firing!
    this.#put.set(rowName(state), { ...state, ...EMPTY })
    if (unsent === "new") return
    const resolved: Alert = { ...alert, status: "resolved", reason: series.endReason! }
    // A later backfill may open the same alert for other sinks. A fork that removes an escalation ends the alert anew.
    const others = series.endReason === "backfill_ended" ? sinks : []
    const id = idOf("resolved", alert.id, ...others, ...(alert.escalation === undefined ? [] : [alert.escalation]))
    this.#emit(series, id, state.cursor, { alert: resolved, event, time, sinks: sinks.filter(this.#sinks.hasSink) })
  }

  /** Adds the firing match of an alert that a restore left unsent. The records of actions were restored with it. */
  send(series: OpenSeries, state: KeyState, outbox: string | undefined): void {
    const { unsent, ...stored } = state.firing!
    const isRepeat = unsent === "repeat"
    const firing = isRepeat ? stored : { ...stored, ...this.#sinksOf(series, alertOfKey(state)) }
    const sinks = firing.sinks.filter((sink) => this.#sinks.hasSink(sink) && !(isRepeat && sink === outbox))
    this.#matches.push({ ...this.#announcement(series, state.cursor, { ...firing, sinks }), isRepeat })
    this.#put.set(rowName(state), { ...state, firing })
  }

  /** Whether no silence covers one of the sinks any more, for an alert or else for the whole monitor at one of its levels. */
  isAnyFree(series: OpenSeries, sinks: ReadonlyArray<string>, alert?: AlertOfKey): boolean {
    const isFree = (of: Partial<AlertOfKey>) => this.#divide(series, sinks, of).sinks.length > 0
    if (alert !== undefined) return isFree(alert)
    return isFree({}) || (series.gate.criticalWhen !== undefined && isFree({ severity: "critical" }))
  }

  /** Announces an alert to the sinks that missed it and whose silence has ended. */
  unsilence(series: Series, state: KeyState): void {
    const { silenced: missed, ...firing } = state.firing!
    const { sinks: free, silenced } = this.#divide(series, missed!, alertOfKey(state))
    const sinks = free.filter(this.#sinks.hasSink)
    const match = this.#announcement(series, state.cursor, { ...firing, sinks })
    if (sinks.length > 0) this.#matches.push({ ...match, isUnsilenced: true })
    this.#put.set(rowName(state), { ...state, firing: { ...firing, sinks: union(firing.sinks, sinks), silenced } })
  }

  /**
   * Makes a firing alert critical. The escalation goes to the sinks of a new critical alert. Its row follows that of
   * the warning, which a rollback restores.
   */
  #escalate(series: OpenSeries, last: KeyState, observation: Observation): Partial<KeyState> {
    const shown = listedEvent(series, observation)
    if (shown === null) return {}
    const { cursor, key, time } = observation
    const before = last.firing!
    const escalatedAs = nextReminder(before)
    const firing: Firing = {
      alert: this.#inIncident(series, cursor, {
        ...before.alert,
        escalation: this.#usableId(shown.id),
        severity: "critical",
      }),
      event: shown.event,
      time,
      escalatedAs,
      reminded: { number: escalatedAs, time: Math.max(time, remindedAt(before)) },
      ...(before.isReopened && { isReopened: true }),
      ...this.#sinksOf(series, { key, severity: "critical" }),
    }
    this.#matches.push(this.#announcement(series, cursor, firing))
    return { firing: { ...firing, sinks: union(before.sinks, firing.sinks) } }
  }

  /**
   * Adds a reminder or update of a firing alert. It goes only to sinks that got the firing match, and so get its
   * resolution or retraction. A sink that was added since then gets the firing match instead, as after a silence.
   */
  #remind(
    series: OpenSeries,
    last: KeyState,
    { id, event, cursor, time, isUpdate }: Shown & Pick<Observation, "cursor" | "time" | "isUpdate">,
  ): void {
    const firing = last.firing!
    const { alert, sinks: told, silenced: missed = [] } = firing
    // An update that is found late may be older than the last reminder.
    const reminded = { number: nextReminder(firing), time: Math.max(time, remindedAt(firing)) }
    const { sinks: free, silenced = [] } = this.#divide(
      series,
      this.#sinks.sinksOf(series.monitor, alert.severity) ?? [],
      alertOfKey(last),
    )
    const waiting = union(
      missed,
      [...free, ...silenced].filter((sink) => !told.includes(sink)),
    )
    for (const sink of waiting) series.silenced?.add(sink)
    this.#emit(series, id, cursor, {
      alert: {
        ...(isUpdate ? this.#inIncident(series, cursor, alert) : alert),
        reminder: reminded.number,
        ...(isUpdate && { update: true }),
      },
      event,
      time,
      sinks: free.filter((sink) => told.includes(sink)),
      silenced: silenced.length === 0 ? undefined : silenced,
    })
    const next = { ...last, firing: { ...firing, reminded, silenced: waiting.length === 0 ? undefined : waiting } }
    this.#reminders.push({ primary: cursor.primary, before: last })
    this.#write(series, next)
    if (this.#current.has(nameOfKey(next))) this.#current.set(nameOfKey(next), next)
  }

  /** Returns what an observation changes in a state, and adds its match. */
  #step(series: OpenSeries, last: KeyState, observation: Observation): Partial<KeyState> {
    const { signal, time } = observation
    if (isEscalating(last, observation)) return this.#escalate(series, last, observation)
    if (signal === "fire" || signal === "open") {
      const shown = last.firing === null && last.since === null ? listedEvent(series, observation) : null
      if (shown === null) return {}
      if (signal === "open") return { since: time, opened: shown.event }
      return { firing: this.#fire(series, observation, time, { ...shown, id: this.#usableId(shown.id) }) }
    }
    if (signal === "leave" && !belongsTo(series, last, observation)) return {}
    if (last.firing !== null) {
      const shown = observation.show()
      if (shown === null) return {}
      const { alert, sinks: told, isReopened } = last.firing
      const { ownSinksOf, isDestination, hasSink } = this.#sinks
      // Whoever was told must not be left with an open alert. Of the others, destinations and routed sinks are left out.
      const own = ownSinksOf(series.monitor).filter((sink) => !isDestination(sink))
      const sinks = union(own, told.filter(hasSink))
      // The retraction of the last resolution may still wait, and from now on it will not reopen the alert.
      const offeredTo = isReopened === true ? sinks.filter(isDestination) : undefined
      const [id, cursor] = isAfter(last.cursor, observation.cursor)
        ? [idOf("resolved", alert.id), last.cursor]
        : [this.#usableId(shown.id), observation.cursor]
      const resolved = { alert: { ...alert, status: "resolved" as const }, event: shown.event, time, sinks }
      const removed = signal === "leave" && {
        alert: { ...resolved.alert, reason: "key_removed" as const },
        event: last.firing.event,
      }
      this.#matches.push({ ...this.#match(series, id, cursor, { ...resolved, ...removed }), offeredTo })
    }
    return { ...EMPTY, since: signal === "restart" ? time : null }
  }

  /**
   * Returns the id, or a derived one if a stored match has it. Storage drops a match whose id it has, and the key would
   * then change its state without its sinks being told.
   */
  #usableId(id: string): string {
    return this.#committed.has(id) ? this.#usableId(idOf("again", id)) : id
  }

  #fire(
    series: OpenSeries,
    at: Pick<Observation, "key" | "cursor" | "time" | "isCritical">,
    since: number,
    { id, event }: Shown,
  ): Firing {
    const alert: Alert = {
      status: "firing",
      key: series.gate.formatKey(at.key),
      since: seconds(since),
      id,
      ...(at.isCritical && { severity: "critical" }),
    }
    const firing = {
      alert: this.#inIncident(series, at.cursor, alert),
      event,
      time: at.time,
      ...this.#sinksOf(series, { key: at.key, severity: alert.severity }),
    }
    this.#emit(series, id, at.cursor, firing)
    return firing
  }

  /** Gives a critical match with a new event the incident of its block, if its gate names one. */
  #inIncident({ gate: { gate }, monitor }: OpenSeries, { primary }: Cursor, alert: Alert): Alert {
    const isCritical = alert.severity === "critical" || this.#sinks.isCritical(monitor)
    if (gate.type !== "edge" || gate.incident === undefined) return alert
    return isCritical
      ? { ...alert, incident: incidentKey(this.#network, gate.incident, primary) }
      : Struct.omit(alert, ["incident"])
  }

  /** Decides the sinks of a new alert. */
  #sinksOf(series: OpenSeries, alert: AlertOfKey): Pick<Firing, "sinks" | "silenced"> {
    const divided = this.#divide(series, this.#sinks.sinksOf(series.monitor, alert.severity) ?? [], alert)
    for (const sink of divided.silenced ?? []) series.silenced?.add(sink)
    return divided
  }

  #divide(
    { monitor }: Series,
    sinks: ReadonlyArray<string>,
    { key, severity }: Partial<AlertOfKey>,
  ): Pick<Firing, "sinks" | "silenced"> {
    return divideSinks(this.#sinks.silencesAt(this.#clock.currentTimeMillisUnsafe()), monitor, sinks, key, severity)
  }

  #announcement(series: Series, cursor: Cursor, firing: Firing) {
    const { id, alert } = announcementOf(firing)
    return this.#match(series, id, cursor, { ...firing, alert })
  }

  #emit(series: Series, id: string, cursor: Cursor, firing: Firing): void {
    this.#matches.push(this.#match(series, id, cursor, firing))
  }

  #match({ id: series, monitor, revision }: Series, id: string, cursor: Cursor, firing: Firing) {
    const { alert, event, time, sinks, silenced } = firing
    const payload = encodePayload({ id, monitor, network: this.#network, event, alert })
    return { id, monitor, revision, cursor, time, payload, sinks, silenced, series } satisfies NewMatch
  }

  #write(series: OpenSeries, state: KeyState): void {
    this.#put.set(rowName(state), state)
    if (state.until !== null) return
    if (state.firing !== null) series.oldestReminded = Math.min(series.oldestReminded, remindedAt(state.firing))
    else if (state.since !== null) series.oldestSince = Math.min(series.oldestSince, state.since)
  }
}
