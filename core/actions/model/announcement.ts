/* What a process tells the others of its actions, and for how long that counts. */
import type { DeclaredConfirmations } from "../../model/confirmations.ts"

export interface AnnouncedAction {
  readonly name: string
  /** The event types in its `on`, sorted. Former monitors are not among them. */
  readonly types: ReadonlyArray<string>
  readonly confirmations?: DeclaredConfirmations | undefined
}

/** The part of an announcement that never changes. */
export interface Declaration {
  /** The process, as `makeHolder` names it. */
  readonly holder: string
  readonly startedAt: number
  /** How long the announcement outlives its process, in ms. */
  readonly timeoutMs: number
  /** The actions, sorted by name. */
  readonly actions: ReadonlyArray<AnnouncedAction>
}

export interface Announcement extends Declaration {
  /** When it expires, in ms since 1970. */
  readonly until: number
  /** A stopped process may be restarting. A replaced one had stopped before its next release started. */
  readonly state: "running" | "stopped" | "replaced"
}

/** How long an expired announcement is kept, for a worker that is down: a week. */
const KEPT_MS = 7 * 86_400_000

/** When the process was to renew its announcement, in ms since 1970. */
export const renewalDue = ({ until, timeoutMs }: Pick<Announcement, "until" | "timeoutMs">): number => until - timeoutMs

/** Whether a process runs, or has stopped so recently that it may be restarting. */
export const isCurrent = ({ state, until }: Announcement, now: number): boolean =>
  state === "running" || (state === "stopped" && until > now)

/** How long before a process's end its successor may have started, in ms. */
const OVERLAP_MS = 600_000

/**
 * An expired announcement without the subscriptions that were taken over. A process that has outlasted it takes over its own
 * actions. If it started about when the other ended, as in a deploy that renames an action, it also takes over its types.
 */
export const withoutTakenOver = (one: Announcement, all: ReadonlyArray<Announcement>): Announcement => {
  const later = all.filter((other) => renewalDue(other) > one.until)
  const successors = later.filter(({ startedAt }) => startedAt > Math.max(one.startedAt, renewalDue(one) - OVERLAP_MS))
  const names = new Set(later.flatMap(({ actions }) => actions.map(({ name }) => name)))
  const types = new Set(successors.flatMap(({ actions }) => actions.flatMap((action) => action.types)))
  const actions = one.actions
    .map((action) => ({ ...action, types: action.types.filter((type) => !types.has(type)) }))
    .filter((action) => !names.has(action.name) && action.types.length > 0)
  return { ...one, actions }
}

const traitsOf = ({ actions }: Declaration) =>
  new Set(
    actions.flatMap(({ name, types }) => [name, ...types.flatMap((type) => [`on ${type}`, `${name} on ${type}`])]),
  )

/** Whether two processes share an action or a type. */
export const resembles = (one: Declaration, other: Declaration): boolean =>
  !traitsOf(one).isDisjointFrom(traitsOf(other))

/** In how many names, types and subscriptions two processes differ. */
const distance = (one: Declaration, other: Declaration): number =>
  traitsOf(one).symmetricDifference(traitsOf(other)).size

/**
 * The stopped processes that a starting one replaces: those of the release that it resembles most, if only one does.
 * They must share an action or a type with it.
 *
 * If a process with `pay` stops and one with `payout` starts, `pay` gets no more events. But if a web process and a worker
 * both stop, the web process replaces only its former self, and the worker's events wait for the worker.
 */
export const replacedBy = (own: Declaration, others: ReadonlyArray<Announcement>, now: number) => {
  const candidates = others
    .filter(
      (one) => isCurrent(one, now) || (one.state === "stopped" && withoutTakenOver(one, others).actions.length > 0),
    )
    .filter((one) => resembles(one, own))
  const least = Math.min(...candidates.map((one) => distance(own, one)))
  const nearest = candidates.filter((one) => distance(own, one) === least)
  const isOneRelease = nearest.every((one) => distance(one, nearest[0]!) === 0)
  return isOneRelease ? nearest.filter(({ state }) => state === "stopped") : []
}

/** Whether an announcement can be deleted, because it is too old or a running process says the same. */
export const isObsolete = (one: Announcement, running: Declaration, now: number): boolean =>
  one.state !== "running" &&
  (one.until + KEPT_MS <= now || JSON.stringify(one.actions) === JSON.stringify(running.actions))
