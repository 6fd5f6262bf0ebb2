/*
 * Deals with the matches that a silence has held back from a destination, when no silence covers them any more.
 *
 *   held back                                   the destination gets
 *   a loss: matches with an `incident`          the newest, even if the alert has resolved
 *   changes of a watch's control or code        each, up to `MAX_CHANGES` of one monitor; the rest is listed
 *   updates of an alert that still fires        the newest; a chat gets the alert itself first (announcements.ts)
 *   any other critical match                    a line in one list, which pages only if no chat can get it
 *
 * Invariants:
 * - What was retracted counts as if it had not happened. So if the newest match is retracted after the silence, the one
 *   before it is due.
 * - Nothing is sent or listed that somebody has acknowledged.
 * - The deliveries, the lists and the removal of the notes (held-matches.ts in storage) are one transaction. So a crash
 *   neither loses nor repeats any of them.
 * - Only destinations are silenced, so no other sink gets anything from here.
 */
import { randomBytes } from "node:crypto"
import { Clock, Effect } from "effect"
import type { Firing } from "../../../rules/gates/alert-state.ts"
import type { NewMatch } from "../../../rules/gates/emission.ts"
import type { HeldMatch, Hold } from "../../../storage/operations/held-matches.ts"
import type { LateCommitInput } from "../../../storage/storage.ts"
import { readFirings } from "../../delivery/envelope.ts"
import { type NetworkFault, OwnedNetwork } from "../../ownership/owned-network.ts"
import { opensIncidents } from "../../sinks/sink-handle.ts"
import { NetworkMonitors } from "../monitors.ts"
import { listOf } from "./list.ts"
import { readHeld } from "./read.ts"

/** How many changes of control or code one sink gets from one monitor, so that a flood does not open an incident for each. */
const MAX_CHANGES = 10

/**
 * Chooses the changes of control or code that are sent. They are the oldest, because a reorg that retracts those
 * retracts the listed ones too.
 */
const changesToSend = (held: ReadonlyArray<HeldMatch>): ReadonlySet<HeldMatch> => {
  const changes = held
    .filter(({ isOfControl, isRetracted, isAcknowledged }) => isOfControl && !isRetracted && !isAcknowledged)
    .toSorted((a, b) => a.cursor.primary - b.cursor.primary || a.pk - b.pk)
  const byMonitor = Map.groupBy(changes, ({ sink, monitor }) => `${sink} ${monitor}`)
  return new Set(byMonitor.values().flatMap((matches) => matches.slice(0, MAX_CHANGES)))
}

/**
 * What to do with the matches of one alert, or the one match without an alert, that one sink has missed.
 * @param firing the alert, if it still fires
 * @param changes the changes of control or code that are sent
 */
const outcomeOf = (
  held: ReadonlyArray<HeldMatch>,
  firing: Firing | undefined,
  changes: ReadonlySet<HeldMatch>,
): { readonly send?: HeldMatch; readonly list?: ReadonlyArray<HeldMatch> } => {
  const standing = held.filter(({ isRetracted }) => !isRetracted)
  const newest = standing.at(-1)
  if (newest === undefined || newest.isAcknowledged) return {}
  // A warning is outdated by an escalation that the sink has got.
  if (firing !== undefined) return newest.alert!.escalation === firing.alert.escalation ? { send: newest } : {}
  if ((newest.alert ?? newest).incident !== undefined || changes.has(newest)) return { send: newest }
  return { list: standing.filter(({ isCritical, isAcknowledged }) => isCritical && !isAcknowledged) }
}

/** The earlier matches of one alert, each with the newest as its successor. */
const supersededOf = (held: ReadonlyArray<HeldMatch>): ReadonlyArray<HeldMatch> => {
  const standing = held.filter(({ isRetracted }) => !isRetracted)
  return standing.slice(0, -1).map((match) => ({ ...match, successor: standing.at(-1)!.pk }))
}

const byMatch = (held: ReadonlyArray<HeldMatch>) => [...Map.groupBy(held, ({ pk }) => pk).values()]

const unsilencedOf = (held: ReadonlyArray<HeldMatch>): NewMatch => {
  const { id, monitor, revision, cursor, time, payload } = held[0]!
  return { id, monitor, revision, cursor, time, payload, sinks: held.map(({ sink }) => sink), isUnsilenced: true }
}

export const makeHeld = Effect.gen(function* () {
  const owned = yield* OwnedNetwork
  const { destinations, silencesAt, sinksOf } = yield* NetworkMonitors
  const clock = yield* Clock.Clock
  /** What the stored notes wait for, so that nothing is read while their silences last. */
  const waiting = new Map<string, Hold>()

  const isSilenced = ({ sink, monitor, key, isCritical }: Hold): boolean => {
    const silences = silencesAt(clock.currentTimeMillisUnsafe())
    if (silences === null) return false
    // An alert may show an address in another form than its gate stores.
    const keys = key === null ? [undefined] : [key, owned.parseAddress?.(key) ?? key]
    return keys.some((one) => silences(monitor, [sink], one, isCritical ? "critical" : undefined).length > 0)
  }

  /**
   * Whether held matches may go to their sink now. A sink that is paused or cannot start is waited for, because only a
   * running one says whether it is a pager.
   */
  const isFree = (hold: Hold): boolean => {
    const { runtime, paused } = owned.sinkHandle(hold.sink)
    return runtime !== null && paused === null && !isSilenced(hold)
  }

  const isPager = (sink: string): boolean => opensIncidents(owned.sinkHandle(sink))

  const wait = (holds: ReadonlyArray<Hold>): void => {
    for (const { sink, monitor, key, isCritical } of holds) {
      // While the whole monitor waits, one entry stands for all its keys.
      const whole = { sink, monitor, key: null, isCritical }
      const hold = isFree(whole) ? { ...whole, key } : whole
      waiting.set(JSON.stringify(hold), hold)
    }
  }

  const readAll = Effect.map(
    Effect.suspend(() => Effect.forEach(destinations?.all() ?? [], (sink) => readHeld(sink))),
    (bySink) => bySink.flatMap(({ held }) => held),
  )

  /**
   * The sinks whose list gets a match: the chats that missed it, or else those that get its monitor's matches, or else
   * those that get notices, or else the pagers that missed it.
   */
  const readersOf = (held: ReadonlyArray<HeldMatch>): ReadonlyArray<string> => {
    const match = held[0]!
    const missed = held.map(({ sink }) => sink)
    const isChat = (sink: string) =>
      owned.sinkHandle(sink).runtime?.isDestination === true && !isPager(sink) && isFree({ ...match, sink })
    const choices = [missed, sinksOf(match.monitor, "critical") ?? [], destinations!.ofNotices()]
    return choices.map((sinks) => sinks.filter(isChat)).find((chats) => chats.length > 0) ?? missed
  }

  const release = Effect.fnUntraced(function* (
    commitLate: (input: LateCommitInput) => Effect.Effect<unknown, NetworkFault>,
  ) {
    const all = yield* readAll
    const subjects = [...Map.groupBy(all, ({ sink, subject }) => `${sink} ${subject}`).values()]
    const free = subjects.filter((held) => isFree(held.findLast(({ isRetracted }) => !isRetracted) ?? held[0]!))
    const firings = yield* readFirings(
      owned,
      free.flatMap(([first]) =>
        first!.alert === undefined ? [] : [{ monitor: first!.monitor, key: first!.alert.key }],
      ),
    )
    // An alert that the sink has missed altogether is announced by its gate first.
    const ready = free.filter(([first]) => firings.get(first!.subject)?.silenced?.includes(first!.sink) !== true)
    const changes = changesToSend(ready.flat())
    const outcomes = ready.map((held) => outcomeOf(held, firings.get(held[0]!.subject), changes))
    const sent = outcomes.flatMap(({ send }) => send ?? []).toSorted((a, b) => a.pk - b.pk)
    const lines = byMatch(outcomes.flatMap(({ list }) => list ?? [])).flatMap((held) =>
      readersOf(held).map((sink) => ({ ...held[0]!, sink })),
    )
    // What a chat lists now is not listed again when a pager's longer silence ends. A change of control may have to page then.
    const inChat = new Set(lines.flatMap(({ sink, pk, isOfControl }) => (isPager(sink) || isOfControl ? [] : [pk])))
    const done = new Set([...ready.flat(), ...all.filter(({ sink, pk }) => isPager(sink) && inChat.has(pk))])
    const time = clock.currentTimeMillisUnsafe()
    const notices = yield* Effect.forEach(
      Map.groupBy(lines, ({ sink }) => sink),
      ([sink, matches]) =>
        Effect.map(listOf(matches, isPager(sink) ? "critical" : "warning"), (notice) => ({
          id: randomBytes(32).toString("hex"),
          sink,
          time,
          notice,
        })),
    )
    if (done.size > 0) {
      const alerts = { matches: byMatch(sent).map(unsilencedOf) }
      // A list tells of each match, so none of those has a successor.
      const superseded = ready.filter((_, i) => outcomes[i]!.list === undefined).flatMap(supersededOf)
      yield* commitLate({ anchors: [], matches: [], alerts, release: { done: [...done], superseded, notices } })
    }
    if (notices.length > 0) destinations!.onNotices()
    waiting.clear()
    wait(subjects.flatMap((held) => held.findLast((one) => !done.has(one) && !one.isRetracted) ?? []))
  })

  return {
    /** Reads what earlier runs have held back. Call it before the first batch. */
    load: Effect.map(readAll, (held) => {
      wait(held)
      // The last owner may have stored a list, and ended before it sent that.
      destinations?.onNotices()
    }),
    /** Adds the matches that a commit has held back. */
    wait,
    isAnyWaiting: (): boolean => waiting.size > 0,
    /** Whether `release` may have work. It does not ask the database. */
    mayBeDue: (): boolean => waiting.size > 0 && waiting.values().some(isFree),
    /**
     * Sends or lists the held matches that no silence covers any more. Call it between batches, after the alerts whose
     * silence has ended are announced.
     */
    release,
  }
})
