/* Decides which actions of other processes get an event that this process stores, and how long actions wait. */
import { type ActionRelease, monitorOfType, type Recipient, type Routing } from "../../storage/events.ts"
import {
  type AnnouncedAction,
  type Announcement,
  type Declaration,
  isCurrent,
  renewalDue,
  replacedBy,
  resembles,
  withoutTakenOver,
} from "../model/announcement.ts"
import type { Subscriber } from "../store/known-actions.ts"

const subscribersIn = ({ actions }: Declaration, wanted: ReadonlyArray<string>): ReadonlyArray<Subscriber> =>
  actions.flatMap(({ name, types }) => wanted.flatMap((type) => (types.includes(type) ? { action: name, type } : [])))

const has = (subscribers: ReadonlyArray<Subscriber>, { action, type }: Subscriber): boolean =>
  subscribers.some((one) => one.action === action && one.type === type)

/**
 * Adds the subscribers of other processes to this process's own, which always run. One runs only if, for each that runs
 * before it, some process has both. Otherwise the two may be the old and the new name of the same work.
 */
const chooseAmong = (own: ReadonlyArray<Subscriber>, others: ReadonlyArray<ReadonlyArray<Subscriber>>) => {
  const chosen = own.map((one) => ({ ...one, isParked: false }))
  for (const one of others.flat()) {
    if (has(chosen, one)) continue
    const isBeside = (rival: Subscriber) => others.some((process) => has(process, one) && has(process, rival))
    chosen.push({ ...one, isParked: chosen.some((rival) => !rival.isParked && !isBeside(rival)) })
  }
  return chosen.slice(own.length)
}

/** Puts first the process that is most likely to stay: a running one, and then the newest. */
const byProspect = (a: Announcement, b: Announcement): number =>
  Number(b.state === "running") - Number(a.state === "running") || b.startedAt - a.startedAt

export const makeRouting = (own: Declaration, all: ReadonlyArray<Announcement>, now: number): Routing => {
  const others = all.filter(({ holder }) => holder !== own.holder).toSorted(byProspect)
  const current = others.filter((one) => isCurrent(one, now))
  const expired = others.filter((one) => one.state === "stopped" && !isCurrent(one, now))

  /** The processes that an event of these types is for. Older announcements count only if this process lacks them. */
  const processesFor = (types: ReadonlyArray<string>): ReadonlyArray<Announcement> => {
    const subscribes = (one: Declaration) => subscribersIn(one, types).length > 0
    if (subscribes(own)) return current
    const down = expired.filter(subscribes).map((one) => withoutTakenOver(one, all))
    const found = [...current, ...down].filter(subscribes)
    if (found.length > 0 || monitorOfType(types[0]!) !== null) return found
    return others.filter(({ state, until }) => state === "replaced" && until > now)
  }

  return {
    recipientsOf: (type, twins = []): ReadonlyArray<Recipient> => {
      const types = [...new Set([type, ...twins])].toSorted()
      const subscribers = processesFor(types).map((one) => subscribersIn(one, types))
      return chooseAmong(subscribersIn(own, types), subscribers).filter((one) => one.type === type)
    },
    formerRecipientsOf: (type) => {
      const subscribers = others.map((one) => subscribersIn(one, [type]))
      return chooseAmong([], subscribers)
    },
    monitors: () => [...new Set([own, ...others].flatMap(({ actions }) => actions.flatMap(monitorsOf)))],
  }
}

/** How long before a renewal is due its process may have stopped, in ms, with a minute for the hosts' clocks. */
const RENEWAL_MARGIN_MS = 90_000

/**
 * The subscribers that return after they were replaced or had expired, each with the time from which it may have missed
 * events. Another process must have taken their place. If this start replaces that one, it is only the rollback of a rename.
 */
export const returningSubscribers = (own: Declaration, others: ReadonlyArray<Announcement>) => {
  const replaced = replacedBy(own, others, own.startedAt)
  const outlasts = (other: Announcement, one: Announcement) =>
    other.state === "running" || (other.state === "stopped" && other.until > one.until && !replaced.includes(other))
  return subscribersIn(own, [...new Set(own.actions.flatMap(({ types }) => types))]).flatMap((subscriber) => {
    const former = others.filter((one) => has(subscribersIn(one, [subscriber.type]), subscriber))
    const rivals = others.filter((other) => !former.includes(other))
    const hasRival = former.some((one) => rivals.some((other) => outlasts(other, one) && resembles(one, other)))
    if (!hasRival || former.some((one) => isCurrent(one, own.startedAt))) return []
    const ends = former.map((one) => Math.max(one.startedAt, renewalDue(one) - RENEWAL_MARGIN_MS))
    return { ...subscriber, since: Math.max(...ends) }
  })
}

const monitorsOf = ({ types }: AnnouncedAction) => types.flatMap((type) => monitorOfType(type) ?? [])

/**
 * The releases of each action in other processes whose confirmations apply.
 *
 * Those of running processes always do. That of a restarting process does if no running one has all its monitors, so 12
 * that a deploy lowers to 6 end with the last old process. An expired one only serves the waiting matches of an
 * action that nobody has.
 */
export const releasesAmong = (
  own: Declaration,
  all: ReadonlyArray<Announcement>,
  now: number,
): ReadonlyMap<string, ReadonlyArray<ActionRelease>> => {
  const announced = all
    .filter(({ holder, state }) => holder !== own.holder && state !== "replaced")
    .flatMap((process) => process.actions.map((action) => ({ ...action, monitors: monitorsOf(action), process })))
  const byName = Array.from(
    Map.groupBy(announced, ({ name }) => name),
    ([name, releases]) => {
      const running = releases.filter(({ process }) => process.state === "running")
      const live = [...own.actions.filter((one) => one.name === name), ...running]
      const served = new Set(live.flatMap(monitorsOf))
      const restarting = releases.filter(
        ({ process, monitors }) => isCurrent(process, now) && monitors.some((monitor) => !served.has(monitor)),
      )
      const applying: ReadonlyArray<ActionRelease> =
        live.length + restarting.length > 0
          ? [...running, ...restarting]
          : releases.map(({ confirmations }) => ({ confirmations, monitors: [] }))
      return [name, applying] as const
    },
  )
  return new Map(byName)
}
