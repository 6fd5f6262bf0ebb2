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

/** How long an expired announcement that nothing has taken over is kept, for a worker that is down: a week. */
const KEPT_MS = 7 * 86_400_000

/** When the process was to renew its announcement, in ms since 1970. */
export const renewalDue = ({ until, timeoutMs }: Pick<Announcement, "until" | "timeoutMs">): number => until - timeoutMs

/** Whether a process runs, or has stopped so recently that it may be restarting. */
export const isCurrent = ({ state, until }: Announcement, now: number): boolean =>
  state === "running" || (state === "stopped" && until > now)

const typesOf = ({ actions }: Declaration) => new Set(actions.flatMap(({ types }) => types))

const namesOf = ({ actions }: Declaration) => new Set(actions.map(({ name }) => name))

/** Whether a process that has outlasted an announcement has one of its actions, or subscribes to all its types. */
export const isTakenOver = (one: Announcement, all: ReadonlyArray<Announcement>): boolean =>
  all.some(
    (later) =>
      renewalDue(later) > one.until &&
      (!namesOf(one).isDisjointFrom(namesOf(later)) || typesOf(one).isSubsetOf(typesOf(later))),
  )

const traitsOf = ({ actions }: Declaration) =>
  new Set(
    actions.flatMap(({ name, types }) => [name, ...types.flatMap((type) => [`on ${type}`, `${name} on ${type}`])]),
  )

/** In how many names, types and subscriptions two processes differ. */
const distance = (one: Declaration, other: Declaration): number =>
  traitsOf(one).symmetricDifference(traitsOf(other)).size

/**
 * The stopped processes that a starting one replaces: those of the release that it resembles most, if only one does.
 *
 * If a process with `pay` stops and one with `payout` starts, `pay` gets no more events. But if a web process and a worker
 * both stop, the web process replaces only its former self, and the worker's events wait for the worker.
 */
export const replacedBy = (own: Declaration, others: ReadonlyArray<Announcement>, now: number) => {
  const candidates = others.filter(
    (one) => isCurrent(one, now) || (one.state === "stopped" && !isTakenOver(one, others)),
  )
  const least = Math.min(...candidates.map((one) => distance(own, one)))
  const nearest = candidates.filter((one) => distance(own, one) === least)
  const isOneRelease = nearest.every((one) => distance(one, nearest[0]!) === 0)
  return isOneRelease ? nearest.filter(({ state }) => state === "stopped") : []
}

/** Whether an announcement can be deleted, because it is too old or a running process says the same. */
export const isObsolete = (one: Announcement, running: Declaration, now: number): boolean =>
  one.state !== "running" &&
  (one.until + (one.state === "replaced" ? 0 : KEPT_MS) <= now ||
    JSON.stringify(one.actions) === JSON.stringify(running.actions))
